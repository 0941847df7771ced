/** Tests the streams of a member that is removed from its cluster. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Schema, Stream } from "effect"
import { Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

type Cluster = TestCluster.ScenarioCluster<Counter>

const add = Counter.use((counter) => counter.Add())
const config = { electionTimeout: 500, heartbeatInterval: 75, maxEntriesPerMessage: 1 }
const quiet = Effect.provide(Logger.layer([]))

const totals = Replicated.changes(Counter).pipe(
  Stream.filter((change) => change._tag === "Applied"),
  Stream.map(({ reply }) => reply)
)

const streams = [
  totals,
  Replicated.watch(Counter, "Total"),
  Replicated.watch(Counter, "Total"),
  Replicated.watch(Counter, "Total", {}, { consistency: "stale" }),
  Replicated.watch(Counter, "Total", {}, { refreshInterval: "1 hour" }),
  Replicated.watch(Counter, "Total", {}, { maxAge: "1 hour" })
]

/** Reads a stream until the total is 2, and returns how that ends. */
const outcomeOf = <E extends { readonly _tag: string }, R>(stream: Stream.Stream<number, E, R>) =>
  Stream.runDrain(Stream.takeUntil(stream, (total) => total === 2)).pipe(
    Effect.match({ onFailure: ({ _tag }): string => _tag, onSuccess: () => "delivered" }),
    Effect.timeoutOrElse({ duration: "1 minute", orElse: () => Effect.succeed("silent") })
  )

const outcomes = Effect.forEach(streams, outcomeOf, { concurrency: "unbounded" })
const all = (outcome: string) => streams.map(() => outcome)

const remove = (cluster: Cluster, id: string) => cluster.leader.run(Raft.Raft.use((raft) => raft.remove(id)))
const addVoter = (cluster: Cluster, id: string) =>
  cluster.leader.run(Raft.Raft.use((raft) => raft.addVoter({ id, address: id })))

/** Applies one command, and returns the ID of a member with that role. */
const prepare = Effect.fnUntraced(function*(cluster: Cluster, role: "leader" | "follower" = "follower") {
  yield* cluster.leader.run(add)
  const { id } = yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))
  return role === "leader" ? id : id === "n3" ? "n2" : "n3"
})

it.effect.each(["follower", "leader"] as const)(
  "the streams of a removed %s fail, and work again once it is added",
  (role) =>
    TestCluster.scenario(
      Counter.layer,
      Effect.fn(function*(cluster) {
        const id = yield* prepare(cluster, role)
        const open = yield* Effect.forkChild(cluster.node(id).run(outcomes))
        yield* Effect.delay(remove(cluster, id), "1 second")
        assert.deepStrictEqual(yield* Fiber.join(open), all("NotLeader"))
        assert.deepStrictEqual(yield* cluster.node(id).run(outcomes), all("NotLeader"))
        yield* Effect.delay(addVoter(cluster, id), "5 seconds")
        const again = yield* Effect.forkChild(cluster.node(id).run(outcomes))
        yield* Effect.delay(cluster.leader.run(add), "1 second")
        assert.deepStrictEqual(yield* Fiber.join(again), all("delivered"))
      }),
      { config }
    ).pipe(quiet)
)

it.effect("the streams of a voter that was removed during a partition fail after it", () =>
  TestCluster.scenario(
    Counter.layer,
    Effect.fn(function*(cluster) {
      const id = yield* prepare(cluster)
      const open = yield* Effect.forkChild(cluster.node(id).run(outcomes))
      yield* Effect.delay(cluster.node(id).isolate, "1 second")
      yield* remove(cluster, id)
      yield* Effect.delay(cluster.heal, "20 seconds")
      assert.deepStrictEqual(yield* Fiber.join(open), all("NotLeader"))
    }),
    { config }
  ).pipe(quiet))

it.effect("the streams of a removed member fail after its restart", () =>
  TestCluster.scenario(
    Counter.layer,
    Effect.fn(function*(cluster) {
      const id = yield* prepare(cluster)
      yield* remove(cluster, id)
      yield* Effect.flatMap(Effect.delay(cluster.node(id).stop, "10 seconds"), cluster.start)
      assert.deepStrictEqual(yield* cluster.node(id).run(outcomes), all("NotLeader"))
    }),
    { config }
  ).pipe(quiet))

it.effect("the streams of a returning learner outlast the replay of its removal", () =>
  TestCluster.scenario(
    Counter.layer,
    Effect.fn(function*(cluster) {
      const id = yield* prepare(cluster)
      yield* remove(cluster, id)
      yield* cluster.leader.run(Raft.Raft.use((raft) => raft.addLearner({ id, address: id })))
      yield* Effect.sleep("2 seconds")
      const open = yield* Effect.forkChild(cluster.node(id).run(outcomes))
      yield* Effect.delay(cluster.node(id).isolate, "1 second")
      yield* Effect.andThen(remove(cluster, id), cluster.leader.run(add))
      yield* Effect.delay(cluster.heal, "20 seconds")
      yield* addVoter(cluster, id)
      assert.deepStrictEqual(yield* Fiber.join(open), all("delivered"))
    }),
    { config }
  ).pipe(quiet))

it.effect.each([["watch", Replicated.watch(Counter, "Total")], ["change stream", totals]] as const)(
  "a client's %s leaves a removed member at once",
  ([, stream]) =>
    TestCluster.scenario(
      Counter.layer,
      Effect.fn(function*(cluster) {
        const id = yield* prepare(cluster, "leader")
        const transport = Layer.succeed(Transport, { join: cluster.network.join })
        const client = Layer.provide(Replicated.client([Counter], { members: [{ id, address: id }] }), transport)
        const open = yield* Effect.forkChild(Effect.provide(outcomeOf(stream), client))
        yield* Effect.delay(remove(cluster, id), "1 second")
        yield* Effect.delay(cluster.leader.run(add), "500 millis")
        assert.strictEqual(yield* Effect.timeout(Fiber.join(open), "500 millis"), "delivered")
      }),
      { config }
    ).pipe(quiet)
)
