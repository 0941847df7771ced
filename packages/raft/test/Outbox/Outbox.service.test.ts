/** Tests how a queue fits into the rest of its service: time, changes, authorization and options. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Cause, Clock, DateTime, Effect, Exit, Layer, Logger, Schema, Stream } from "effect"
import { Locks, Outbox, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"

const Jobs = Outbox.schema(Schema.String)
const State = Schema.Struct({ jobs: Jobs, done: Schema.Int })
const At = Schema.Union([Schema.Finite, Schema.TaggedStruct("Date", { date: Schema.Date }), Schema.DateTimeUtc])

class Work extends Replicated.Service<Work>()("test/Work", {
  state: State,
  commands: {
    At: Replicated.command({ payload: { at: At } }),
    After: Replicated.command({ payload: { delay: Schema.Finite } })
  },
  queries: { Done: Replicated.query({ success: Schema.Int }) }
}) {}

type Options = Replicated.LayerOptions<typeof State.Type>

const layerOf = (options: Options = {}) =>
  Work.toLayer(
    { jobs: Outbox.empty(Jobs), done: 0 },
    {
      At: (state, { at }) => {
        const jobs = Outbox.add(state.jobs, "job", { at: typeof at === "number" || at._tag === "Utc" ? at : at.date })
        return [{ ...state, jobs }, undefined]
      },
      After: (state, { delay }, _, now) => [
        { ...state, jobs: Outbox.add(state.jobs, "job", { at: now + delay }) },
        undefined
      ],
      Done: ({ done }) => done
    },
    { onOutcome: { jobs: (state) => ({ ...state, done: state.done + 1 }) }, ...options }
  )

const worker = Outbox.layer({ service: Work, queue: "jobs", execute: () => Effect.void })
const withWorker = (options?: Options) => (node: Raft.Options) =>
  Layer.provideMerge(worker, Replicated.node([layerOf(options), Locks.layer], node))
const quietly = Effect.provide(Logger.layer([]))
const defectOf = (exit: Exit.Exit<unknown, unknown>) => Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "none"
const [date, year] = [Date.UTC(2027, 5), 365 * 86_400_000]

it.effect("a date as `at` fails the command in a service without dates, and a cluster time does not", () =>
  TestCluster.scenario(withWorker(), (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const work = yield* Work
      for (const at of [date, DateTime.makeUnsafe(date), { _tag: "Date", date: new Date(date) } as const]) {
        assert.include(defectOf(yield* Effect.exit(work.At({ at }))), "Pass `time: \"date\"` to `toLayer`")
      }
      for (const delay of [50 * year, 100 * year]) yield* work.After({ delay })
      yield* work.At({ at: DateTime.makeUnsafe(1) })
      assert.strictEqual(yield* Effect.delay(work.Done(), "5 seconds"), 1)
    }))).pipe(quietly))

it.effect("a move to dates keeps the remaining time of an item, and then accepts a date", () => {
  let options: Options = {}
  return TestCluster.scenario(
    (node) => withWorker(options)(node),
    Effect.fnUntraced(function*(cluster) {
      const done = cluster.leader.run(Work.use((work) => work.Done()))
      yield* cluster.leader.run(Work.use((work) => work.After({ delay: 300_000 })))
      yield* Effect.exit(cluster.leader.run(Work.use((work) => work.At({ at: date }))))
      options = { time: "date", toDates: (state) => state }
      for (const id of ["n1", "n2", "n3"]) {
        yield* Effect.delay(Effect.flatMap(cluster.node(id).stop, cluster.start), "5 seconds")
      }
      assert.strictEqual(yield* Effect.delay(done, "200 seconds"), 0)
      assert.strictEqual(yield* Effect.delay(done, "120 seconds"), 1)
      const at = DateTime.makeUnsafe((yield* Clock.currentTimeMillis) + 10_000)
      yield* cluster.leader.run(Work.use((work) => work.At({ at })))
      assert.deepStrictEqual([yield* Effect.delay(done, 5000), yield* Effect.delay(done, 10_000)], [1, 2])
    }),
    { startDate: "2027-01-01" }
  ).pipe(quietly)
})

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** Runs a program in a remote client, whose nodes have no worker. */
const remotely = <E>(allows: Replicated.Allowed, program: Effect.Effect<void, E, Work | Locks.Locks>) =>
  TestCluster.scenario(
    (options) => Replicated.node([layerOf(), Locks.layer], { ...options, allows }),
    (cluster) =>
      program.pipe(
        Effect.provide(Replicated.client([Work, Locks.Locks], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
  ).pipe(quietly)

const doneAfterOne = Work.use((work) => Effect.andThen(work.After({ delay: 0 }), Effect.delay(work.Done(), 5000)))

const kindsOfChanges = Replicated.changes(Work).pipe(
  Stream.take(2),
  Stream.map((change) => change._tag === "Outbox" ? `${Object.keys(change).toSorted()} ${change.queue}` : change._tag),
  Stream.runCollect,
  Effect.map((kinds) => assert.includeMembers(kinds, ["_tag,at,now,queue jobs"]))
)

it.effect("the change stream names the queue, and omits the library's command", () =>
  TestCluster.scenario(withWorker(), (cluster) => cluster.leader.run(Effect.andThen(doneAfterOne, kindsOfChanges))))

it.effect("one name allows a remote worker, with its own lock and no other", () =>
  remotely(
    ["test/Work", Outbox.permission(Work, "jobs")],
    Effect.gen(function*() {
      assert.strictEqual(yield* Effect.provide(doneAfterOne, worker), 1)
      yield* kindsOfChanges
      const other = yield* Effect.exit(Locks.Locks.use((locks) => locks.Token({ name: "other" })))
      assert.include(defectOf(other), "may not use")
    })
  ))

it.effect.each<Replicated.Allowed>([
  ["test/Work", "effect-raft/Locks"],
  ({ name, service }) => service === "test/Work" || name.startsWith("test/Work.") || service === "effect-raft/Locks"
])(
  "allowing the service does not allow its worker %#",
  (allows) => remotely(allows, Effect.map(Effect.provide(doneAfterOne, worker), (done) => assert.strictEqual(done, 0)))
)

it.effect("an onOutcome that is not deterministic makes its item a dead letter", () =>
  TestCluster.scenario(
    withWorker({ onOutcome: { jobs: (state) => ({ ...state, done: 1 + Math.floor(Math.random() * 1e9) }) } }),
    (cluster) => Effect.map(cluster.leader.run(doneAfterOne), (done) => assert.strictEqual(done, 0))
  ).pipe(quietly))

it("refuses the options of a field that is not a queue, and a previousOutcome without a version", () => {
  const same = <S>(state: S) => state
  const untyped = (options: object) => () => layerOf(options)
  assert.throws(untyped({ onOutcome: { done: same } }), /`onOutcome` of test\/Work lists done.*jobs/)
  assert.throws(untyped({ previousOutcome: { job: same } }), /`previousOutcome` of test\/Work lists job/)
  assert.throws(untyped({ onOutcome: same }), /must be an object/)
  assert.throws(() => layerOf({ previousOutcome: { jobs: same } }), /`version` in its `Outbox.schema`/)
  assert.doesNotThrow(() => layerOf({ previousOutcome: { jobs: undefined } }))
})
