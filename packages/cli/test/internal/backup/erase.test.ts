import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { StateMachine } from "effect-raft"
import { Membership } from "effect-raft/engine"
import type { Operator } from "effect-raft/Operator"
import { Fatal } from "effect-raft/RaftError"
import { Failed, type Storage, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as Erasure from "../../../src/internal/backup/erasure.ts"
import type { Cluster } from "../../../src/internal/connection/connect.ts"
import { sqlPart } from "../../../src/internal/diagnostics/recoveryReach.ts"
import * as RunningCluster from "../../RunningCluster.ts"
import * as Shop from "../inspection/Shop.ts"
import * as WorkCluster from "../work/WorkCluster.ts"

it.effect.each([{ ids: ["n1"] }, { ids: ["n1", "n2", "n3"], witnesses: ["n3"] }])(
  "compacts the quiet log of a custom state machine on $ids",
  (options) =>
    RunningCluster.seeded(Effect.gen(function*() {
      const { awaitLeader, effectRaft, get } = yield* RunningCluster.make(options)
      const { raft } = yield* awaitLeader
      // The second run finds a log that the first has compacted.
      for (let run = 0; run < 2; run++) {
        const { last } = yield* raft.status
        // Without a new entry, the next snapshot would be this one, which has kept its entries.
        for (const id of options.ids) yield* effectRaft("snapshot", id)
        const { code, err } = yield* effectRaft("erase")
        assert.strictEqual(code, 0, err)
        for (const id of options.ids) assert.isAbove((yield* get(id).raft.status).first, last)
      }
    }))
)

it.effect("refuses a state machine without snapshots, also in a dry run", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const machine: TestNodes.Options["machine"] = (_, given) => ({ ...given, ...StateMachine.noSnapshots })
    const { awaitLeader, effectRaft } = yield* RunningCluster.make({ ids: ["n1"], machine })
    yield* awaitLeader
    const { code, err } = yield* effectRaft("erase", "--dry-run")
    assert.include(err, "n1: its state machine lacks `snapshot`")
    assert.strictEqual(code, 2)
  })))

it.effect("names a member that lags", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { awaitLeader, effectRaft, network } = yield* RunningCluster.make()
    const { id: leader, raft } = yield* awaitLeader
    const follower = leader === "n1" ? "n2" : "n1"
    yield* network.cut(leader, follower)
    yield* TestNodes.result(raft.propose("late"))
    const erasing = yield* Effect.forkChild(effectRaft("erase"), { startImmediately: true })
    for (let second = 0; second < 61; second++) yield* TestClock.adjust(1000)
    const { code, err } = yield* Fiber.join(erasing)
    assert.include(err, `${follower}: it lags`)
    assert.strictEqual(code, 2)
  })))

it.effect("is rejected by nodes that forbid remote changes", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* Shop.make(["ada"], { allowsRemoteChanges: false })
    const { code, err } = yield* cli("erase")
    assert.match(err, /Nothing was changed.*\nn1: its options forbid changes.*`allowsRemoteChanges`/)
    assert.strictEqual(code, 2)
  })))

type Calls = NonNullable<Storage["Service"]["erasure"]>

/** A cluster whose storages support an erasure, and record their purges. */
const erasable = Effect.fnUntraced(
  function*(callsOf: (id: string) => Partial<Calls>, options?: RunningCluster.Options) {
    const purged: Array<string> = []
    const erasureOf = (id: string): Calls => ({
      survey: () => Effect.succeed({ archiveBytes: undefined, remaining: [] }),
      logFileWith: () => Effect.undefined,
      purge: () => Effect.sync(() => void purged.push(id)),
      ...callsOf(id)
    })
    const cluster = yield* RunningCluster.make({
      ...options,
      storage: (id, given) => ({ ...given, erasure: erasureOf(id) })
    })
    return { ...cluster, purged }
  }
)

const withFiles = (setAside: () => ReadonlyArray<string>): RunningCluster.Options => ({
  machine: (id, given) => ({
    ...given,
    files: { paths: [`/${id}/store`], setAside, size: () => 0, watch: () => Effect.never }
  })
})

it.effect("lists the files of a state machine, with the copies that it sets aside meanwhile", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const copies: Array<string> = []
    const setAside = (path: string) => Effect.sync(() => void copies.push(path))
    const { effectRaft } = yield* erasable(() => ({
      survey: () => Effect.as(setAside("/early"), { archiveBytes: undefined, remaining: [] }),
      logFileWith: () => setAside("/late")
    }), { ...withFiles(() => [...new Set(copies)]), ids: ["n1"] })
    const planned = yield* effectRaft("erase", "--dry-run")
    assert.match(planned.out, /n1: \/n1\/store, with any journals.*\n  n1: \/early was set aside/)
    assert.include((yield* effectRaft("erase")).out, "n1: /late was set aside")
  })))

it.effect("names every member that cannot list its copies", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { effectRaft } = yield* RunningCluster.make(withFiles(() => assert.fail("no access")))
    const { code, err } = yield* effectRaft("erase")
    for (const id of ["n1", "n2", "n3"]) assert.include(err, `${id}: its files could not be listed: no access`)
    assert.strictEqual(code, 2)
  })))

it.effect("names a state on disk without declared files, and a custom storage", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const disk = { bind: () => Effect.void, position: Effect.succeed({ term: 0, index: 0 }), reset: Effect.void }
    const { effectRaft } = yield* RunningCluster.make({
      ids: ["n1"],
      machine: (_, given) => ({ ...given, disk }),
      storage: (_, given) => ({ ...given, isVolatile: false })
    })
    const { out } = yield* effectRaft("erase", "--dry-run")
    assert.match(out, /n1: the files of its state machine, .*\n  n1: the files of its custom storage/)
  })))

it.effect("deletes even an empty archive only with --delete-archive, and never in a dry run", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const survey = () => Effect.succeed({ archiveBytes: 0, remaining: [] })
    const { effectRaft, purged } = yield* erasable((id) => id === "n2" ? { survey } : {})
    assert.match((yield* effectRaft("erase")).err, /Nothing was changed: .* the archive of n2 .* add --delete-archive/)
    assert.strictEqual((yield* effectRaft("erase", "--delete-archive", "--dry-run")).code, 0)
    assert.isEmpty(purged)
    assert.strictEqual((yield* effectRaft("erase", "--delete-archive")).code, 0)
    assert.sameMembers(purged, ["n1", "n2", "n3"])
  })))

it.effect("purges no member while one keeps a log file with old entries", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const logFileWith = () => Effect.succeed("1.wal")
    const { effectRaft, purged, within } = yield* erasable((id) => id === "n2" ? { logFileWith } : {})
    const { code, err } = yield* effectRaft("erase")
    assert.match(err, /not erased yet.*\nn2: 1.wal still has old entries/)
    assert.strictEqual(code, 1)
    // The node checks for itself too, also for entries that it has not compacted.
    for (const [id, index, holder] of [["n2", 1, "1.wal"], ["n1", 1000, "the log"]] as const) {
      const purge = within(({ operator }) => Effect.flip(operator.node(id).erasure.purge({ term: 1, index })))
      assert.propertyVal(yield* yield* TestNodes.result(purge), "reason", `${holder} still has entries up to ${index}`)
    }
    assert.isEmpty(purged)
  })))

it.effect("fails if a member cannot purge", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const reason = new Failed({ operation: "remove", path: "1.snapshot", cause: new Error("it is read-only") })
    const purge = () => Effect.fail(new StorageError({ reason }))
    const { effectRaft } = yield* erasable((id) => id === "n2" ? { purge } : {})
    const { code, err } = yield* effectRaft("erase")
    assert.match(err, /not erased yet.*\nn2: .*it is read-only/)
    assert.strictEqual(code, 1)
  })))

it.effect("purges no member if another joins while it runs", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const [isCompacting, hasJoined] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const logFileWith = () => Effect.as(Effect.andThen(isCompacting.open, hasJoined.await), undefined)
    const { awaitLeader, effectRaft, purged, start } = yield* erasable(() => ({ logFileWith }), { ids: ["n1"] })
    const { raft } = yield* awaitLeader
    yield* start("n2")
    yield* isCompacting.await.pipe(
      Effect.andThen(raft.addLearner(TestNodes.member("n2"))),
      Effect.andThen(hasJoined.open),
      Effect.forkChild
    )
    const { code, err } = yield* effectRaft("erase")
    assert.include(err, "n2: it has joined while the command ran")
    assert.deepStrictEqual([code, purged], [1, []])
  })))

type Node = ReturnType<Operator["node"]>

/** The connection, with some calls of its nodes replaced. */
const changed = (cluster: Cluster, change: (given: Node, id: string) => Partial<Node>): Cluster => {
  const node = (id: string) => ({ ...cluster.operator.node(id), ...change(cluster.operator.node(id), id) })
  return { ...cluster, operator: { ...cluster.operator, node } }
}

it.effect("makes no plan unless a quorum confirms the leader", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { within } = yield* RunningCluster.make({ ids: ["n1"] })
    const membership = Membership.make(["n1", "n2", "n3"].map(TestNodes.member))
    const withMembers = ({ summary }: Node) => ({ summary: Effect.map(summary, (found) => ({ ...found, membership })) })
    const planning = within((cluster) => Effect.flip(Erasure.plan(changed(cluster, withMembers))))
    assert.include((yield* yield* TestNodes.result(planning)).message, "no quorum has confirmed the leader")
  })))

it.effect("purges up to the committed position once a later round has deleted the old log file", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const [positions, indexes]: [Array<unknown>, Array<number>] = [[], []]
    const { awaitLeader, effectRaft } = yield* erasable(() => ({
      logFileWith: (erased) => Effect.sync(() => positions.push(erased) < 5 ? "1.wal" : undefined),
      purge: (index) => Effect.sync(() => void indexes.push(index))
    }), { ids: ["n1"] })
    const { raft } = yield* awaitLeader
    yield* TestNodes.result(raft.propose("deleted"))
    const { last: index, term } = yield* raft.status
    assert.include(JSON.parse((yield* effectRaft("erase", "--dry-run", "--json")).out), { isErased: false, index })
    assert.include(JSON.parse((yield* effectRaft("erase", "--json")).out), { isErased: true, index })
    assert.deepStrictEqual([positions, indexes], [Array.from({ length: 6 }, () => ({ term, index })), [index]])
  })))

it.effect("asks again for a dropped entry, and compacts one member at a time after all have applied it", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { within } = yield* RunningCluster.make()
    const calls: Array<string> = []
    const note = (call: string) => Effect.sync(() => void calls.push(call))
    const compacting = within(Effect.fnUntraced(function*(cluster) {
      const plan = yield* Erasure.plan(cluster)
      let lags = 3
      const slow = changed(cluster, ({ erasure, status }, id) => ({
        status: Effect.map(status, (found) => {
          if (id !== "n3" || found.applied <= plan.erased.index || lags-- <= 0) return found
          calls.push("lag")
          return { ...found, applied: plan.erased.index }
        }),
        erasure: {
          ...erasure,
          tick: Effect.suspend(() => calls.length === 0 ? note("dropped") : erasure.tick),
          compact: () => Effect.as(Effect.andThen(note(id), Effect.delay(note("done"), 1)), undefined)
        }
      }))
      yield* Erasure.compact(slow, plan)
    }))
    yield* yield* TestNodes.result(compacting)
    assert.strictEqual(calls.join(" "), "dropped lag lag lag n1 done n2 done n3 done")
  })))

it.effect("plans to rewrite the database of each member but a witness, and lists only its other copies", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { within } = yield* RunningCluster.make({ witnesses: ["n3"] })
    const listed = [{ kind: "setAside", path: "/old", part: sqlPart }, { kind: "state", path: "/a", part: "Other" }]
    const remaining = [{ kind: "state", path: "/app.db", part: sqlPart }, ...listed]
    const planning = within((cluster) =>
      Erasure.plan(changed(cluster, ({ erasure, status }) => ({
        status: Effect.map(status, (found) => Object.assign({}, found, { parts: [{ id: sqlPart }] })),
        erasure: { ...erasure, survey: Effect.succeed({ archiveBytes: undefined, remaining }) }
      })))
    )
    const { databases, members } = yield* yield* TestNodes.result(planning)
    assert.deepStrictEqual([databases, members[0]?.remaining], [["n1", "n2"], listed])
  })))

it.effect("names a member that has stopped, even if it has applied every entry", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { awaitLeader, within } = yield* RunningCluster.make()
    const follower = (yield* awaitLeader).id === "n1" ? "n2" : "n1"
    const stopped = new Fatal({ reason: "Storage", cause: new Error("the disk is gone") })
    const planning = within((cluster) =>
      Effect.flip(
        Erasure.plan(
          changed(
            cluster,
            ({ status }, id) =>
              id === follower ? { status: Effect.map(status, (found) => ({ ...found, stopped })) } : {}
          )
        )
      )
    )
    assert.strictEqual((yield* yield* TestNodes.result(planning)).message, `${follower}: ${stopped.message}`)
  })))
