import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Random, Scope } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import type * as Raft from "effect-raft/Raft"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { settle } from "../../../../test/fixtures/VirtualTime.ts"
import { Held, Locks } from "../fixtures/Locks.ts"

const ids = ["n1", "n2", "n3"]

const cluster = Effect.gen(function*() {
  const outer = yield* Effect.scope
  const network = MemoryNetwork.make({ seed: 3 })
  const disks = new Map(ids.map((id) => [id, MemoryStorage.makeDisk()]))
  const nodes = new Map<string, { readonly locks: Locks["Service"]; readonly scope: Scope.Closeable }>()
  const start = Effect.fnUntraced(function*(id: string) {
    const scope = yield* Scope.fork(outer)
    const disk = disks.get(id) ?? assert.fail("the node has no disk")
    const options: Raft.Options = { id, bootstrap: { members: ids.map((id) => ({ id, address: id })) } }
    const layer = Locks.layer(options).pipe(
      Layer.provide(MemoryStorage.layerDisk(disk)),
      Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join })))
    )
    nodes.set(id, { locks: Context.get(yield* Layer.buildWithScope(layer, scope), Locks), scope })
  })
  const stop = (id: string) => Scope.close(nodes.get(id)?.scope ?? assert.fail("the node is not running"), Exit.void)
  yield* Effect.forEach(ids, start)
  return { start, stop, locksOf: (id: string) => nodes.get(id)?.locks ?? assert.fail("the node is not running") }
})

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "locks")

describe("a lock that expires", () => {
  it.effect("is denied to other callers with a declared error, and is free after it expires", () =>
    seeded(Effect.gen(function*() {
      const { locksOf } = yield* cluster
      const [one, other] = [locksOf("n1"), locksOf("n2")]
      const first = yield* settle(one.Take({ name: "mail", owner: "w1", millis: 10_000 }))
      const held = yield* settle(Effect.flip(other.Take({ name: "mail", owner: "w2", millis: 10_000 })))
      assert.deepStrictEqual(held, new Held({ owner: "w1" }))
      yield* TestClock.adjust("9 seconds")
      assert.strictEqual(yield* settle(other.Owner({ name: "mail" })), "w1")
      yield* TestClock.adjust("2 seconds")
      assert.isUndefined(yield* settle(other.Owner({ name: "mail" })), "it expires without any command")
      assert.isAbove(yield* settle(other.Take({ name: "mail", owner: "w2", millis: 10_000 })), first)
    })))

  it.effect("never expires early during a rolling restart", () =>
    seeded(Effect.gen(function*() {
      const { locksOf, start, stop } = yield* cluster
      yield* settle(locksOf("n1").Take({ name: "mail", owner: "w1", millis: 10_000 }))
      for (const id of ids) {
        yield* stop(id)
        yield* TestClock.adjust("2 seconds")
        yield* start(id)
        yield* TestClock.adjust("1 second")
      }
      assert.strictEqual(yield* settle(locksOf("n2").Owner({ name: "mail" })), "w1", "after nine seconds")
      yield* TestClock.adjust("10 seconds")
      assert.isUndefined(yield* settle(locksOf("n2").Owner({ name: "mail" })))
    })))

  it.effect("expires on time after all nodes restart", () =>
    seeded(Effect.gen(function*() {
      const { locksOf, start, stop } = yield* cluster
      yield* TestClock.adjust("1 minute")
      yield* settle(locksOf("n1").Take({ name: "mail", owner: "w1", millis: 10_000 }))
      yield* Effect.forEach(ids, stop)
      yield* Effect.forEach(ids, start)
      yield* TestClock.adjust("5 seconds")
      assert.strictEqual(yield* settle(locksOf("n2").Owner({ name: "mail" })), "w1")
      yield* TestClock.adjust("15 seconds")
      assert.isUndefined(yield* settle(locksOf("n2").Owner({ name: "mail" })))
    })))
})
