/** The jobs of `SqlQueue`, in every table that has its schema. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as DataMembers from "../console/dataMembers.ts"
import { sqlPart } from "../diagnostics/recoveryReach.ts"
import { empty, messageOf, type Selection, Skipped, type Source, type Target, unchanged } from "./source.ts"

const kind = "queue"

/** The most jobs in one write. */
const batchSize = 1000

const runsSql = ({ statuses }: Target): boolean =>
  statuses.some(({ parts = [] }) => parts.some(({ id }) => id === sqlPart))

/** A listing reads a member's own copy, which needs no quorum. */
const open = Effect.fnUntraced(function*({ nodes, operator }: Target, mayWrite: boolean) {
  const SqlOperator = yield* Effect.mapError(
    DataMembers.loadSqlOperator,
    (failure) => new Skipped({ message: messageOf(failure) })
  )
  // A member that forbids the console refuses every request. The session fails over after any other error.
  yield* Effect.catch(
    SqlOperator.running(operator, nodes[0]),
    (error) =>
      error._tag === "NotLeader" && error.unreachable?.reason === "Forbidden"
        ? Effect.fail(new Skipped({ message: DataMembers.describe(error) }))
        : Effect.void
  )
  const consistency = mayWrite ? "linearizable" : "stale"
  return { SqlOperator, session: yield* SqlOperator.session(operator, { nodes, mayWrite, consistency }) }
})

export const source: Source = {
  title: "the jobs of SqlQueue",
  list: Effect.fnUntraced(function*(target) {
    if (!runsSql(target)) return empty
    const { session, SqlOperator } = yield* open(target, false)
    const tables = yield* SqlOperator.jobTables(session)
    return {
      work: tables.flatMap(({ queues, table }) =>
        queues.map(({ oldestWaiting, ...counts }) => ({ kind, ...counts, table, oldestWaitingMillis: oldestWaiting }))
      ),
      failures: tables.flatMap(({ failures, table }) => failures.map((failure) => ({ kind, ...failure, table })))
    }
  }),
  retry: Effect.fnUntraced(function*(target, name, id) {
    if (!runsSql(target)) return unchanged
    const { session, SqlOperator } = yield* open(target, true)
    const tables = yield* SqlOperator.retryJob(session, name, id)
    return { changed: tables.map((table) => ({ kind, name, id, table })), refusals: [] }
  }),
  delete: Effect.fnUntraced(function*(target, name, id) {
    if (!runsSql(target)) return unchanged
    const { session, SqlOperator } = yield* open(target, true)
    const { deleted, running } = yield* SqlOperator.deleteJob(session, name, id)
    return {
      changed: deleted.map((table) => ({ kind, name, id, table })),
      refusals: running.map((table) => `cannot delete ${name} ${id} from ${table}: a worker holds it. Wait for it`)
    }
  }),
  select: Effect.fnUntraced(function*(target, name) {
    if (!runsSql(target)) return []
    const { session, SqlOperator } = yield* open(target, true)
    return (yield* SqlOperator.failedJobs(session, name)).map(({ sequences, table }): Selection => ({
      kind,
      table,
      count: sequences.length,
      apply: Effect.fnUntraced(function*(action, onBatch) {
        for (const batch of Arr.chunksOf(sequences, batchSize)) {
          onBatch(yield* SqlOperator.changeFailedJobs(session, action, table, batch))
        }
      })
    }))
  })
}
