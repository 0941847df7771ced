/** A remote client whose commands overlap, against a simulated cluster. */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Schema } from "effect"
import { type MemoryNetwork, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"

const Add = Replicated.command({ success: Schema.Int })

class Counter
  extends Replicated.Service<Counter>()("app/Counter", { state: Schema.Int, commands: { Add }, queries: {} })
{}

/** The client's version. The members reject `Reset`. */
class Newer
  extends Replicated.Service<Newer>()("app/Counter", { state: Schema.Int, commands: { Add, Reset: Add }, queries: {} })
{}

const node = (options: Raft.Options) =>
  Replicated.node([Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] })], options)

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const connect = Effect.fnUntraced(function*(network: MemoryNetwork.MemoryNetwork["Service"]) {
  const layer = Replicated.client([Newer], { members, requestTimeout: 600_000 })
  const counter = Context.get(yield* Layer.build(Layer.provide(layer, Layer.succeed(Transport, network))), Newer)
  yield* Effect.andThen(counter.Add(), network.change({ delay: [10, 10] }))
  return counter
})

const totals = Array.from({ length: 150 }, (_, index) => index + 2)

/** Issues a command every 7 ms. Each must return the next total. */
const expectInOrder = <E>(add: Effect.Effect<number, E>) =>
  Effect.forEach(totals, (total) => Effect.delay(add, 7 * total), { concurrency: "unbounded" }).pipe(
    Effect.map((replies) => assert.deepStrictEqual(replies, totals))
  )

const seeds = Seeds.several(4, 100, 2)

it.effect.each(seeds)(
  "commands apply once and in order despite network faults and a crash: seed %i",
  (seed) =>
    TestCluster.scenario(node, ({ leader, network }) =>
      Effect.gen(function*() {
        const counter = yield* connect(network)
        yield* network.change({ loss: seed % 2 * 0.02, duplication: 0.2, reorder: 0.3 })
        yield* Effect.forkChild(Effect.delay(leader.kill, 700))
        yield* expectInOrder(counter.Add())
      }), { seed })
)

it.effect("a rejected command neither cancels nor stalls the commands behind it", () =>
  TestCluster.scenario(node, ({ network }) =>
    Effect.gen(function*() {
      const counter = yield* connect(network)
      const [time, [error]] = yield* Effect.timed(Effect.all(
        [Effect.delay(Effect.flip(counter.Reset()), 500), expectInOrder(counter.Add())],
        { concurrency: 2 }
      ))
      assert.strictEqual(error._tag, "Busy")
      assert.isBelow(Duration.toMillis(time), 1200)
    })))

it.effect("a client returns to the leader within seconds after a failed request", () =>
  TestCluster.scenario(node, ({ heal, leader, network }) =>
    Effect.gen(function*() {
      const counter = yield* connect(network)
      const roundTrips = Effect.map(Effect.timed(counter.Add()), ([time]) => Math.round(Duration.toMillis(time) / 20))
      const { id } = yield* leader.run(Raft.Raft.use((raft) => raft.status))
      yield* network.isolate(id)
      yield* Effect.forkChild(Effect.delay(heal, 100))
      yield* counter.Add()
      assert.strictEqual(yield* Effect.delay(roundTrips, 2000), 2)
    })))

/** Issues a command every 7 ms, so that the pipeline never drains. Returns the latest latency, in round trips. */
const underLoad = Effect.fnUntraced(function*<E>(add: Effect.Effect<number, E>) {
  let roundTrips = 0
  const timed = Effect.map(Effect.timed(add), ([time]) => roundTrips = Math.round(Duration.toMillis(time) / 20))
  yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(timed), 7)))
  return Effect.delay(Effect.sync(() => roundTrips), 1500)
})

it.effect("a client under steady load follows the leader", () =>
  TestCluster.scenario(node, ({ leader, network }) =>
    Effect.gen(function*() {
      const roundTrips = yield* underLoad((yield* connect(network)).Add())
      assert.strictEqual(yield* roundTrips, 2)
      yield* leader.run(
        Raft.Raft.use((raft) => Effect.flatMap(raft.status, ({ id }) => raft.transfer(id === "n1" ? "n2" : "n1")))
      )
      assert.strictEqual(yield* roundTrips, 2)
    })))

it.effect("a busy client of a follower recovers from reordering, and moves to the leader once it can", () =>
  TestCluster.scenario(node, ({ heal, leader, network }) =>
    Effect.gen(function*() {
      const { id } = yield* leader.run(Raft.Raft.use((raft) => raft.status))
      const counter = yield* connect({
        ...network,
        join: (self, receive) => Effect.andThen(network.cut(self.node, id), network.join(self, receive))
      })
      const roundTrips = yield* underLoad(counter.Add())
      yield* network.change({ reorder: 0.3 })
      yield* Effect.delay(network.change({ reorder: 0 }), 200)
      assert.isAtMost(yield* roundTrips, 6)
      yield* heal
      assert.strictEqual(yield* Effect.delay(roundTrips, 2000), 2)
    })))
