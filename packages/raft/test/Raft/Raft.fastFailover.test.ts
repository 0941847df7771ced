/** Tests how long callers wait when the leader's process is killed, on whole nodes in virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Layer, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { pass, settle } from "../../../../test/fixtures/VirtualTime.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
const { electionTimeout } = RaftConfig.defaults

/** Starts three nodes and a remote client that is connected to the leader. The total is 2. */
const start = Effect.gen(function*() {
  const network = MemoryNetwork.make({ delay: [1, 2] })
  const transport = Layer.succeed(Transport, Transport.of({ join: network.join }))
  const nodes = yield* Effect.forEach(members, ({ id }) =>
    Counter.layer({ id, bootstrap: { members } }).pipe(
      Layer.provide([MemoryStorage.layerDisk(MemoryStorage.makeDisk()), RaftConfig.layer({ shutdownTimeout: 0 })]),
      Layer.provide(transport),
      Layer.build,
      Effect.map((context) => ({ id, raft: Context.get(context, Raft.Raft), counter: Context.get(context, Counter) }))
    ))
  const client = Context.get(
    yield* Layer.build(Layer.provide(Replicated.client([Counter], { members }), transport)),
    Counter
  )
  yield* settle(Effect.andThen(client.Add({}), client.Add({})), 10)
  const statuses = yield* Effect.forEach(nodes, ({ raft }) => raft.status)
  const leader = nodes[statuses.findIndex(({ role }) => role === "leader")]
  assert(leader !== undefined)
  return { network, leader, followers: nodes.filter((node) => node !== leader), client }
})

/** Starts the calls, runs `fault` while they are in flight, and returns the milliseconds until all have succeeded. */
const outage = Effect.fnUntraced(function*(
  calls: ReadonlyArray<Effect.Effect<unknown, unknown>>,
  fault: Effect.Effect<void>
) {
  const began = yield* Clock.currentTimeMillis
  const pending = yield* Effect.forkChild(Effect.all(calls, { concurrency: "unbounded" }))
  yield* pass(1)
  yield* fault
  yield* settle(Fiber.join(pending), 5)
  return (yield* Clock.currentTimeMillis) - began
})

describe("when the leader is killed", () => {
  it.effect("writes, reads and remote clients resume within a fifth of the election timeout", () =>
    Effect.gen(function*() {
      const { client, followers, leader, network } = yield* start
      const calls = [...followers.map(({ counter }) => counter), client].flatMap((
        each
      ) => [each.Add({}), each.Total({})])

      assert.isBelow(yield* outage(calls, network.kill(leader.id)), electionTimeout / 5)
      assert.strictEqual(yield* settle(client.Total({})), 5)
    }))

  it.effect("a recent lease read delays the failover, and an earlier one does not", () =>
    Effect.gen(function*() {
      const outageAfter = Effect.fnUntraced(function*(idle: number) {
        const { followers, leader, network } = yield* start
        yield* settle(leader.counter.Total({}, { consistency: "lease" }))
        yield* pass(idle)
        return yield* outage(followers.map(({ counter }) => counter.Add({})), network.kill(leader.id))
      })

      assert.isAbove(yield* outageAfter(0), 0.9 * electionTimeout)
      assert.isBelow(yield* outageAfter(3 * electionTimeout), electionTimeout / 5)
    }))
})

describe("when a running leader is reported down", () => {
  it.effect("by one follower that cannot reach it, it remains the leader", () =>
    Effect.gen(function*() {
      const { followers: [follower], leader, network } = yield* start
      assert(follower !== undefined)
      const { term } = yield* leader.raft.status

      yield* network.cut(leader.id, follower.id, { isRejected: true })
      yield* network.cut(follower.id, leader.id, { isRejected: true })
      yield* pass(4 * electionTimeout)
      yield* network.heal

      assert.strictEqual(yield* settle(follower.counter.Add({})), 3)
      assert.deepInclude(yield* leader.raft.status, { role: "leader", term })
    }))

  it.effect("by all followers, its lease reads miss no write", () =>
    Effect.gen(function*() {
      const { followers, leader, network } = yield* start
      const read = leader.counter.Total({}, { consistency: "lease" })
      yield* settle(read)
      yield* network.isolate(leader.id)
      for (const { id } of followers) yield* network.cut(leader.id, id, { isRejected: true })

      yield* settle(Effect.forEach(followers, ({ counter }) => counter.Add({})), 5)

      assert.strictEqual((yield* settle(Effect.flip(read), 100))._tag, "NotLeader")
    }))
})
