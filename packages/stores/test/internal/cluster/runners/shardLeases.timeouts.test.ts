/** How long a runner trusts its locks, and how long it waits for the cluster during shutdown. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Option } from "effect"
import { MemoryNetwork } from "effect-raft"
import { Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import * as TestStores from "../../../TestStores.ts"

const [ann, bob] = [RunnerAddress.make("ann", 1), RunnerAddress.make("bob", 1)]
const shards = [ShardId.make("default", 1), ShardId.make("default", 2)]
const inCluster = Effect.provide([MemoryNetwork.layer(), RunningClock.layer])

/** The runner ann with two locks, and a function that partitions it from the cluster. */
const start = Effect.gen(function*() {
  yield* TestStores.three
  const { isolate } = yield* MemoryNetwork.MemoryNetwork
  const storage = Context.get(yield* TestStores.remoteClient, RunnerStorage.RunnerStorage)
  yield* storage.register(Runner.Runner.make({ address: ann, groups: ["default"], weight: 1 }), true)
  assert.lengthOf(yield* storage.acquire(ann, shards), 2)
  return { storage, cutOff: Effect.forEach(["n1", "n2", "n3"], isolate, { discard: true }) }
})

it.effect("a runner that replies to requests renews the lock of their shard", () =>
  Effect.gen(function*() {
    const { storage } = yield* start
    yield* Effect.sleep("12 seconds")
    assert.lengthOf(yield* storage.refresh(ann, shards.slice(0, 1)), 1)
    yield* Effect.sleep("30 seconds")
    assert.deepStrictEqual(yield* storage.acquire(bob, shards), shards.slice(1))
  }).pipe(Effect.scoped, inCluster))

it.effect("a partitioned runner continues, but stops before others can acquire its locks", () =>
  Effect.gen(function*() {
    const { cutOff, storage } = yield* start
    yield* cutOff
    const refresh = Effect.timeoutOption(storage.refresh(ann, shards), "5 seconds")
    yield* Effect.sleep("5 seconds")
    assert.deepStrictEqual(yield* refresh, Option.some(shards))
    yield* Effect.sleep("10 seconds")
    assert.deepStrictEqual(yield* refresh, Option.none())
  }).pipe(Effect.scoped, inCluster))

it.effect("a partitioned runner shuts down within seconds", () =>
  Effect.gen(function*() {
    const { cutOff, storage } = yield* start
    yield* cutOff
    const startedAt = yield* Clock.currentTimeMillis
    // A finalizer runs outside the scope of the loop that registered the runner.
    yield* Effect.ignore(Effect.scoped(storage.unregister(ann)))
    yield* Effect.forEach(shards, (shard) => storage.release(ann, shard))
    yield* storage.releaseAll(ann)
    assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 4000)
  }).pipe(Effect.scoped, inCluster))

it.effect("a runner that unregisters itself during an outage still waits for the cluster", () =>
  Effect.gen(function*() {
    const { cutOff, storage } = yield* start
    yield* cutOff
    const unregistered = yield* Effect.timeoutOption(Effect.exit(storage.unregister(ann)), "5 seconds")
    assert.deepStrictEqual(unregistered, Option.none())
  }).pipe(Effect.scoped, inCluster))
