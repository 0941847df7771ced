/** Tests the watches of a remote client whose member reads slowly, or lacks a query. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Schema, Stream } from "effect"
import { Locks, Outbox, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"

const commands = { Add: Replicated.command({}) }
const query = Replicated.query({ success: Schema.Int })
const Add = (total: number) => [total + 1, undefined] as const

class Older extends Replicated.Service<Older>()("test/Counter", { state: Schema.Int, commands, queries: {} }) {
  static readonly layer = Older.toLayer(0, { Add })
}

/** Has the query, but `Counter` cannot decode its result. */
class Mismatched extends Replicated.Service<Mismatched>()("test/Counter", {
  state: Schema.Int,
  commands,
  queries: { Total: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Mismatched.toLayer(0, { Add, Total: String })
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

it.effect.each([300, 800])(
  "a watch recovers from an outage beside a rejected stream, while other watches start every %i ms",
  (interval) => {
    class Absent extends Replicated.Service<Absent>()("test/Absent", { state: Schema.Int, commands, queries: {} }) {}
    return TestCluster.scenario(Counter.layer, (cluster) =>
      Effect.gen(function*() {
        let last = 0
        yield* add
        yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => last = total)))
        yield* Effect.forkChild(Stream.runDrain(Replicated.changes(Absent)))
        const shortLived = Effect.forkChild(Effect.exit(Stream.runHead(watch)))
        yield* Effect.forkChild(Effect.forever(Effect.delay(shortLived, interval)))
        yield* Effect.delay(Effect.forEach(members, ({ id }) => cluster.node(id).stop), "3 seconds")
        yield* Effect.delay(Effect.forEach(members, ({ id }) => cluster.start(id)), "10 seconds")
        yield* Effect.replicateEffect(Effect.delay(add, "2 seconds"), 10)
        yield* Effect.sleep("2 seconds")
        assert.strictEqual(last, 11)
      }).pipe(
        Effect.provide(Replicated.client([Counter, Absent], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )).pipe(silent)
  }
)

/** Runs a client of a cluster that runs `Counter`. `rollBack` restarts members with `older`. */
const withRollback = <E>(
  older: typeof Older | typeof Mismatched,
  test: (
    rollBack: (...ids: Array<string>) => Effect.Effect<void, unknown>
  ) => Effect.Effect<void, E, Counter | Locks.Locks>
) => {
  let version: typeof Counter | typeof older = Counter
  return TestCluster.scenario(
    (options) => Replicated.node([version.layer as typeof Counter.layer, Locks.layer], options),
    (cluster) => {
      const rollBack = Effect.fnUntraced(function*(...ids: Array<string>) {
        version = older
        for (const id of ids) yield* Effect.andThen(cluster.node(id).stop, cluster.start(id))
      })
      return Effect.andThen(add, test(rollBack)).pipe(
        Effect.provide(Replicated.client([Counter, Locks.Locks], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
    }
  ).pipe(silent)
}

const olderVersions = [{ older: Older, fault: "lacks its query" }, { older: Mismatched, fault: "has another schema" }]

it.effect.each(olderVersions)(
  "an open watch fails when every member $fault",
  ({ older }) =>
    withRollback(
      older,
      Effect.fnUntraced(function*(rollBack) {
        const watcher = yield* Effect.forkChild(Stream.runDrain(watch))
        yield* Effect.delay(rollBack("n1", "n2", "n3"), "1 second")
        const error = yield* Effect.flip(Effect.timeout(Fiber.join(watcher), "1 minute"))
        assert.deepInclude(error, { _tag: "Busy", kind: "Unsupported" })
      })
    )
)

it.effect.each(sampleOf(olderVersions.flatMap((each) => members.map(({ id }) => ({ ...each, kept: id }))), 2))(
  "an open watch continues without a duplicate when every member but $kept $fault",
  ({ kept, older }) =>
    withRollback(
      older,
      Effect.fnUntraced(function*(rollBack) {
        const totals: Array<number> = []
        yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => totals.push(total))))
        for (const { id } of members) if (id !== kept) yield* Effect.delay(rollBack(id), "5 seconds")
        yield* Effect.delay(add, "1 minute")
        yield* Effect.sleep("1 second")
        assert.deepStrictEqual(totals, [1, 2])
      })
    )
)

it.effect.each(members)(
  "two watches continue if only $id has one query, and only the others have the other",
  ({ id }) => {
    class Renamed
      extends Replicated.Service<Renamed>()("test/Counter", { state: Schema.Int, commands, queries: { Sum: query } })
    {
      static readonly layer = Renamed.toLayer(0, { Add, Sum: (total) => total })
    }
    class Both extends Replicated.Service<Both>()("test/Counter", {
      state: Schema.Int,
      commands,
      queries: { Total: query, Sum: query }
    }) {}
    return TestCluster.scenario(
      (options) => (options.id === id ? Counter : Renamed).layer(options) as ReturnType<typeof Counter.layer>,
      (cluster) =>
        Effect.gen(function*() {
          const results = { Total: new Array<number>(), Sum: new Array<number>() }
          yield* Both.use((both) => both.Add())
          for (const name of ["Total", "Sum"] as const) {
            const record = (total: number) => Effect.sync(() => results[name].push(total))
            yield* Effect.forkChild(Stream.runForEach(Replicated.watch(Both, name), record))
          }
          yield* Effect.replicateEffect(Effect.delay(Both.use((both) => both.Add()), "10 seconds"), 3)
          yield* Effect.sleep("10 seconds")
          assert.deepStrictEqual(results, { Total: [1, 2, 3, 4], Sum: [1, 2, 3, 4] })
        }).pipe(
          Effect.provide(Replicated.client([Both], { members })),
          Effect.provideService(Transport, { join: cluster.network.join })
        )
    ).pipe(silent)
  }
)

it.effect("an outbox releases its lock when no member has its query any more", () =>
  withRollback(
    Older,
    Effect.fnUntraced(function*(rollBack) {
      const parts = { next: Stream.map(watch, () => null), execute: () => Effect.void, done: () => Effect.void }
      yield* Effect.forkChild(Layer.launch(Outbox.make({ name: "mails", ...parts })))
      yield* Effect.delay(rollBack("n1", "n2", "n3"), "1 second")
      yield* Effect.timeout(Locks.withLock("mails", () => Effect.void), "1 minute")
    })
  ))
