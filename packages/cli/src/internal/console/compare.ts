/** `effect-raft compare`: compares all rows of all members. */
import * as Command from "effect/cli/Command"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Connect from "../connection/connect.ts"
import * as Timeout from "../connection/timeout.ts"
import { escaped } from "../terminal/escape.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as Progress from "../terminal/progress.ts"
import * as Table from "../terminal/table.ts"
import * as DataMembers from "./dataMembers.ts"

/** A member's hash, or the reason why it has none. */
export interface MemberHash {
  readonly id: string
  readonly hash?: string
  readonly error?: string
}

export const seeAlarms = "Run `effect-raft alarms`, which shows the divergence only until the member has been rebuilt"

const advice = `${seeAlarms}.\nA member that has diverged from a majority rebuilds its database, and keeps `
  + "the old file.\nIf an alarm says that no majority agrees, nothing is rebuilt. Equal members may then have copied one "
  + "wrong snapshot, so check the rows with `effect-raft sql --from ID` before you replace a member.\n"
  + "First run `effect-raft doctor` on each member's data directory, and follow its steps if the database is corrupt."

/**
 * Compares the hashes. `differing` lists the members outside the majority. If the hashes differ and there is no
 * majority, it lists all members that have a hash. `unhashed` are the tables that the hashes omit.
 */
export const judge = (index: number, members: ReadonlyArray<MemberHash>, unhashed: ReadonlyArray<string> = []) => {
  const hashed = members.filter(({ hash }) => hash !== undefined)
  const groups = [...Map.groupBy(hashed, ({ hash }) => hash).values()]
  const majority = groups.find((group) => group.length > members.length / 2)
  const differing = groups.length < 2 ? [] : hashed.filter((each) => !majority?.includes(each)).map(({ id }) => id)
  const missing = members.filter(({ hash }) => hash === undefined).map(({ id }) => id)
  const agreeing = majority?.map(({ id }) => id).join(", ")
  const findings = differing.length === 0 ? [] : [
    majority === undefined
      ? `The rows of ${differing.join(", ")} differ at entry ${index}, and no hash has a majority.`
      : `The rows of ${differing.join(", ")} differ from those of ${agreeing} at entry ${index}.`,
    advice
  ]
  if (missing.length > 0) findings.push(`Not compared: ${missing.join(", ")}.`)
  const isEqual = findings.length === 0
  if (unhashed.length > 0) findings.push(`These tables are not compared: ${unhashed.map(escaped).join(", ")}.`)
  if (isEqual) findings.push(`All ${unhashed.length > 0 ? "other " : ""}rows are equal at entry ${index}.`)
  return { isEqual, differing, missing, unhashed, text: findings.join("\n") }
}

const passed = "it has passed the entry by a snapshot or a restart. Run the command again"

const notCompared = (reason: string) => new Failure({ code: 2, sentence: `The comparison failed: ${reason}` })

const unfinished = "Not compared: the scan has not finished within --timeout"

export const scanTimeout = "360 minutes"

/** How long to wait for a member that is behind, in milliseconds: a minute, plus twice the duration of the scan. */
const catchUpMillis = (scan: Duration.Duration): number => 60_000 + 2 * Duration.toMillis(scan)

/**
 * Selects the tables that members do not hash:
 *
 * - R*Tree tables before format version 3, which added the column `version` to the table `effect_raft`
 * - full-text tables that store only an index, and therefore have no `_content` shadow table
 */
const unhashedQuery = `WITH shadows AS (SELECT name FROM temp.pragma_table_list WHERE type = 'shadow')
  SELECT name FROM sqlite_schema WHERE sql LIKE 'CREATE VIRTUAL TABLE%' AND (
    sql LIKE '%USING%rtree%' AND 'version' NOT IN (SELECT name FROM temp.pragma_table_info('effect_raft'))
    OR (name || '_segdir' IN shadows OR name || '_idx' IN shadows) AND name || '_content' NOT IN shadows
  ) ORDER BY name`

const findUnhashed = Effect.fnUntraced(function*(cluster: Connect.Cluster, nodes: readonly [string, ...Array<string>]) {
  const { session } = yield* DataMembers.loadSqlOperator
  const names: Array<string> = []
  yield* Effect.mapError(
    (yield* session(cluster.operator, { nodes })).run(
      unhashedQuery,
      ({ rows }) => Effect.sync(() => void names.push(...rows.map(([name]) => String(name))))
    ),
    (error) => notCompared(error.message)
  )
  return names
}, Effect.scoped)

const collect = Effect.fnUntraced(function*(cluster: Connect.Cluster, limit: number) {
  const { hashAt, hashRows, StatementTimeout } = yield* DataMembers.loadSqlOperator
  const nodes = yield* DataMembers.find(cluster)
  const unhashed = yield* Effect.provideService(findUnhashed(cluster, nodes), StatementTimeout, Math.min(limit, 60_000))
  const [elapsed, index] = yield* Effect.mapError(
    hashRows(cluster.operator, nodes),
    (error) => notCompared(DataMembers.describe(error))
  ).pipe(
    Effect.timeoutOrElse({ duration: limit, orElse: () => new Failure({ code: 1, sentence: unfinished }) }),
    Effect.timed
  )
  // Find the members again, because the node that responded the first time may have had an outdated membership.
  const ids = new Set([...yield* DataMembers.find(cluster)].sort())
  const hashOf = (id: string): Effect.Effect<MemberHash> =>
    hashAt(cluster.operator, id, index).pipe(
      Effect.match({
        onSuccess: (hash) => hash === null ? { id, error: passed } : { id, hash },
        onFailure: (error) => ({ id, error: DataMembers.describe(error) })
      }),
      Effect.timeoutOrElse({
        duration: Math.min(limit, catchUpMillis(elapsed)),
        orElse: () => Effect.succeed({ id, error: "it has not finished the scan in time" })
      })
    )
  return { index, unhashed, members: yield* Effect.forEach(ids, hashOf, { concurrency: "unbounded" }) }
})

export const command = Command.make(
  "compare",
  {
    json: Output.flag,
    timeout: Timeout.flag("How long to wait for the scan", scanTimeout),
    ...Connect.flags
  },
  Effect.fnUntraced(function*({ json, timeout, ...connection }) {
    const limit = yield* Timeout.readPositive(timeout)
    const { index, members, unhashed } = yield* Connect.using(
      connection,
      (cluster) => Progress.during(collect(cluster, limit), Effect.succeed("the members are hashing their rows"))
    )
    const { text, ...verdict } = judge(index, members, unhashed)
    const table = Table.print(members.map(({ error = "", hash, id }) => [id, hash?.padStart(16, "0") ?? error]))
    yield* Output.print(json, [...table, text].join("\n"), { index, ...verdict, members })
    if (!verdict.isEqual) return yield* new Failure({ code: 1 })
  })
).pipe(
  Command.withShortDescription("Compare all SQL rows of all members"),
  Command.withDescription(
    "Makes every member hash its SQL database, and names the members whose rows differ. "
      + "SQL requests continue. Exit codes: 0 all members are equal, 1 a member differs or "
      + "was not compared, 2 the comparison could not start."
  )
)
