/** Tests the watches of a remote client whose member reads slowly, or lacks a query. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, Stream } from "effect"
import { Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"

const commands = { Add: Replicated.command({}) }
const query = Replicated.query({ success: Schema.Int })
const Add = (total: number) => [total + 1, undefined] as const

class Older extends Replicated.Service<Older>()("test/Counter", { state: Schema.Int, commands, queries: {} }) {
  static readonly layer = Older.toLayer(0, { Add })
}

class Counter
  extends Replicated.Service<Counter>()("test/Counter", { state: Schema.Int, commands, queries: { Total: query } })
{
  static readonly layer = Counter.toLayer(0, { Add, Total: (total) => total })
}

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
const add = Counter.use((counter) => counter.Add())
const watch = Replicated.watch(Counter, "Total")
const silent = Effect.provide(Logger.layer([]))

/** Runs a client that cannot reach the leader. Each linearizable read takes its follower 600 ms. */
const withSlowReads = <E>(test: (cluster: TestCluster.ScenarioCluster<Counter>) => Effect.Effect<void, E, Counter>) =>
  TestCluster.scenario(Counter.layer, (cluster) =>
    Effect.gen(function*() {
      const { id } = yield* cluster.leader.run(Effect.andThen(add, Raft.Raft.use(({ status }) => status)))
      const join: typeof cluster.network.join = (self, receive) =>
        Effect.andThen(cluster.network.cut(self.node, id, { isRejected: true }), cluster.network.join(self, receive))
      yield* add.pipe(
        Effect.andThen(cluster.network.change({ delay: [150, 150] })),
        Effect.andThen(test(cluster)),
        Effect.provide(Replicated.client([Counter], { members })),
        Effect.provideService(Transport, { join })
      )
    })).pipe(silent)

/** Runs a client of a cluster whose leader, n1, lacks the query. */
const withOlderLeader = <A, E>(test: Effect.Effect<A, E, Counter>, traits: TestCluster.Options["members"] = {}) =>
  TestCluster.scenario(
    (options) => (options.id === "n1" ? Older : Counter).layer(options) as ReturnType<typeof Counter.layer>,
    (cluster) =>
      add.pipe(
        Effect.andThen(Effect.ignore(cluster.leader.run(Raft.Raft.use((raft) => raft.transfer("n1"))))),
        Effect.andThen(Effect.delay(test, "3 seconds")),
        Effect.provide(Replicated.client([Counter], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      ),
    { members: traits }
  ).pipe(silent)

it.effect("a busy change stream does not starve a watch with slow reads", () =>
  withSlowReads(Effect.fnUntraced(function*(cluster) {
    let last = 0
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(cluster.leader.run(add)), 200)))
    yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => last = total)))
    yield* Effect.forkChild(Effect.delay(Stream.runDrain(Replicated.changes(Counter)), "3 seconds"))
    yield* Effect.sleep("20 seconds")
    assert.isAbove(last, 80)
  })))

it.effect("short-lived watches do not starve a new watch with slow reads", () =>
  withSlowReads(Effect.fnUntraced(function*() {
    const shortLived = Stream.runHead(Replicated.watch(Counter, "Total", {}, { consistency: "stale" }))
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(Effect.exit(shortLived)), 300)))
    yield* Effect.sleep("2 seconds")
    yield* Effect.replicateEffect(Stream.runHead(watch), 3)
  })))

it.effect("a watch avoids a leader that lacks its query, while commands keep going there", () =>
  withOlderLeader(Effect.gen(function*() {
    let last = 0
    yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => last = total)))
    yield* Effect.replicateEffect(Effect.delay(add, 10), 500)
    yield* Effect.sleep(100)
    assert.isAbove(last, 490)
  })))

it.effect("change streams that rejoin one after another do not starve a watch with slow reads", () =>
  withSlowReads(Effect.fnUntraced(function*(cluster) {
    let last = 0
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(cluster.leader.run(add)), 200)))
    yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => last = total)))
    yield* Effect.sleep("3 seconds")
    for (const delay of [20, 40, 60]) {
      yield* Effect.forkChild(Stream.runForEachArray(Replicated.changes(Counter), () => Effect.sleep(delay)))
    }
    yield* Effect.sleep("17 seconds")
    assert.isAbove(last, 80)
  })))

it.effect("a new watch passes a witness on its way from a leader that lacks its query", () =>
  withOlderLeader(Effect.andThen(add, Effect.replicateEffect(Stream.runHead(watch), 15)), { n2: { isWitness: true } }))

it.effect.each([0, 1])(
  "a new watch leaves follower %i if that follower cannot send to the leader",
  (index) =>
    withSlowReads(Effect.fnUntraced(function*(cluster) {
      yield* cluster.network.change({ delay: [1, 1] })
      const { id } = yield* cluster.leader.run(Raft.Raft.use(({ status }) => status))
      yield* cluster.network.cut(members.filter((member) => member.id !== id)[index]!.id, id)
      yield* Stream.runHead(watch)
    }))
)

it.effect("an open watch warns once when no member has its query any more", () => {
  const warnings: Array<string> = []
  let version: typeof Counter | typeof Older = Counter
  return TestCluster.scenario(
    (options) => version.layer(options) as ReturnType<typeof Counter.layer>,
    (cluster) =>
      Effect.gen(function*() {
        yield* add
        const logger = Logger.make(({ message }) => warnings.push(String(message)))
        yield* Effect.forkChild(Effect.provide(Stream.runDrain(watch), Logger.layer([logger])))
        yield* Effect.sleep("1 second")
        version = Older
        for (const { id } of members) yield* Effect.andThen(cluster.node(id).stop, cluster.start(id))
        yield* Effect.sleep("2 minutes")
        assert.strictEqual(warnings.filter((text) => text.includes("no query test/Counter.Total")).length, 1)
      }).pipe(
        Effect.provide(Replicated.client([Counter], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
  ).pipe(silent)
})
