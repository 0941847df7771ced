/**
 * The stage of an erasure that rewrites the SQL database, because every snapshot is a copy of that file. It rebuilds
 * the full-text indexes and the R*Tree tables, empties imported samples such as `sqlite_stat4`, drops the stored
 * results of remote writes, and runs `VACUUM`.
 */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as DataMembers from "../console/dataMembers.ts"
import { tryLoad } from "../load.ts"
import * as Erasure from "./erasure.ts"

/** A place in the database that an erasure leaves. */
export interface Place {
  readonly kind: "contentless" | "jobs"
  readonly name: string
}

const loadSql = tryLoad(() => import("@effect-raft/sql/SqlOperator"))

const failed = Effect.mapError(({ message }: { readonly message: string }) =>
  Erasure.failure(undefined, `the SQL database: ${message}`)
)

/** Runs `work` without a statement timeout, or returns `otherwise` if the cluster has no database. */
const withSession = <A>(
  { operator }: Cluster,
  { databases: [first, ...others] }: Erasure.Plan,
  otherwise: A,
  work: (
    sql: typeof SqlOperator,
    session: SqlOperator.Session,
    nodes: SqlOperator.SessionOptions["nodes"]
  ) => Effect.Effect<A, { readonly message: string }>
): Effect.Effect<A, Erasure.ErasureError> =>
  Effect.gen(function*() {
    if (first === undefined) return otherwise
    const sql = yield* loadSql
    const nodes = [first, ...others] as const
    const session = yield* sql.session(operator, { nodes, mayWrite: true })
    return yield* Effect.provideService(work(sql, session, nodes), sql.StatementTimeout, Infinity)
  }).pipe(Effect.scoped, failed)

/** Changes nothing. */
export const survey = (cluster: Cluster, plan: Erasure.Plan) =>
  withSession<ReadonlyArray<Place>>(cluster, plan, [], (sql, session) => sql.unerasedTables(session))

/** Fails unless the member has rewritten its file after `index`. The reply to `VACUUM` comes from only one member. */
const confirm = Effect.fnUntraced(function*({ operator }: Cluster, id: string, index: number) {
  const { vacuumedAt } = yield* failed(loadSql)
  const at = yield* Effect.mapError(
    vacuumedAt(operator, id),
    (error) => Erasure.failure(id, DataMembers.describe(error))
  )
  if (at <= index) return yield* Erasure.failure(id, "it has not rewritten its database. See its log for the cause")
})

/**
 * Returns a plan that includes the rewrite, and the reasons why data is left in the database. Those need not keep the
 * later stages from erasing everything else.
 */
export const rewrite = Effect.fnUntraced(function*(cluster: Cluster, before: Erasure.Plan) {
  if (before.databases.length === 0) return { plan: before, reasons: [] }
  const reasons = yield* withSession<ReadonlyArray<string>>(
    cluster,
    before,
    [],
    Effect.fnUntraced(function*(sql, session, nodes) {
      const failures = yield* sql.rewriteTables(session)
      yield* sql.dropResults(cluster.operator, nodes)
      yield* session.run("VACUUM", () => Effect.void)
      return failures
    })
  )
  const { erased } = yield* Erasure.catchUp(cluster, before.members)
  yield* Erasure.checkAll(before.databases, (id) => confirm(cluster, id, before.erased.index))
  return { plan: { ...before, erased }, reasons }
})
