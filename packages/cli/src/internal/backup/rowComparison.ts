/**
 * Compares the members' SQL rows before a backup that may replace older ones. SQLite has no page checksums, so only
 * another member can reveal a flipped bit in an unindexed value.
 *
 * The comparison must run before the snapshot. Otherwise the snapshot could capture a corrupt row, a write or a rebuild
 * could then fix that row, and the comparison would pass.
 */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import type * as Backup from "@effect-raft/storage/Backup"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Cluster } from "../connection/connect.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import { judge, type MemberHash, scanTimeout, seeAlarms } from "../console/compare.ts"
import * as DataMembers from "../console/dataMembers.ts"
import { sqlPart } from "../diagnostics/recoveryReach.ts"
import { tryLoad } from "../load.ts"
import type { Verdict } from "./verify.ts"

export type Comparison =
  /** No comparison is needed. For example, only one member has the database, or the user passed `--skip-compare`. */
  | { readonly _tag: "Unneeded" }
  /** The comparison cannot run, and a retry will not help. For example, the members' options forbid it. */
  | { readonly _tag: "Unsupported"; readonly reason: string }
  | { readonly _tag: "Failed"; readonly reason: string }
  /**
   * `confirmed` lists the members whose rows match. `differing` lists the members whose rows do not (see `judge`).
   * `missing` lists the members that are stuck, or that support the comparison but returned no hash.
   */
  | {
    readonly _tag: "Compared"
    readonly confirmed: ReadonlyArray<string>
    readonly differing: ReadonlyArray<string>
    readonly missing: ReadonlyArray<string>
  }

export const unneeded: Comparison = { _tag: "Unneeded" }

const failed = (reason: string): Comparison => ({ _tag: "Failed", reason })

const unsupported = (reason: string): Comparison => ({ _tag: "Unsupported", reason })

export const ofDirectory = unsupported("only a network backup can compare them")

/** The other members get twice the duration of the first scan, plus this many milliseconds. */
const catchUpMillis = 20_000

/** Whether the member's version or options rule out a comparison. */
const isPermanent = (error: SqlOperator.Failure): boolean =>
  error._tag === "NotLeader"
    ? ["Version", "Forbidden", "Refused"].includes(error.unreachable?.reason ?? "")
    : error._tag === "Busy" && error.kind === "Unsupported"

const ofError = (error: SqlOperator.Failure): Comparison =>
  (isPermanent(error) ? unsupported : failed)(DataMembers.describe(error))

const compare = Effect.fnUntraced(
  function*({ operator }: Cluster, ids: readonly [string, ...Array<string>], stuck: ReadonlyArray<string>) {
    const { hashAt, hashRows } = yield* tryLoad(() => import("@effect-raft/sql/SqlOperator"))
    const [elapsed, index] = yield* Effect.timed(Effect.timeout(hashRows(operator, ids), scanTimeout))
    const duration = 2 * Duration.toMillis(elapsed) + catchUpMillis
    const errors: Array<SqlOperator.Failure> = []
    const unable = new Set<string>()
    const hashOf = Effect.fnUntraced(function*(id: string): Effect.fn.Return<ReadonlyArray<MemberHash>> {
      const result = yield* Effect.result(
        Effect.timeoutOrElse(hashAt(operator, id, index), { duration, orElse: () => Effect.succeed(null) })
      )
      if (Result.isSuccess(result)) return result.success === null ? [] : [{ id, hash: result.success }]
      errors.push(result.failure)
      if (isPermanent(result.failure)) unable.add(id)
      return []
    })
    const hashes = (yield* Effect.forEach(ids, hashOf, { concurrency: "unbounded" })).flat()
    if (hashes.length < 2) {
      return errors[0] === undefined ? failed("fewer than two members returned a hash") : ofError(errors[0])
    }
    const { differing } = judge(index, hashes)
    const confirmed = hashes.map(({ id }) => id).filter((id) => !differing.includes(id))
    const missing = [...ids, ...stuck].filter((id) => !unable.has(id) && !hashes.some((each) => each.id === id))
    return { _tag: "Compared", confirmed, differing, missing } satisfies Comparison
  }
)

/** Compares the reachable members. It never fails, because an unconfirmed backup is better than none. */
export const run = Effect.fnUntraced(function*(cluster: Cluster): Effect.fn.Return<Comparison> {
  const { leader, members, responses } = yield* PollNodes.make(cluster)
  if (leader === undefined) return failed("the cluster had no leader")
  const holders = members.filter(({ isWitness }) => isWitness !== true)
  if (holders.length < 2) return unneeded
  const reachable = holders.flatMap(({ id }) => responses.get(id) ?? [])
  const stuck = reachable.filter(({ alarms }) => alarms.some(({ kind }) => kind === "stuck")).map(({ id }) => id)
  const available = reachable.filter(({ id }) => !stuck.includes(id))
  if (available.length < 2) return failed("fewer than two members with a database are available")
  const [first, ...others] = available.filter(({ parts = [] }) => parts.some(({ id }) => id === sqlPart))
    .sort((one, other) => other.applied - one.applied)
    .map(({ id }) => id)
  // A cluster without SQL also returns here. Its backups have no database, so the result is ignored.
  if (first === undefined || others.length === 0) {
    return unsupported("fewer than two of the available members run the database")
  }
  return yield* Effect.catch(compare(cluster, [first, ...others], stuck), (error) => {
    if (error._tag === "TimeoutError") return Effect.succeed(failed(`the scan took over ${scanTimeout}`))
    return Effect.succeed(error._tag === "NotLoaded" ? failed(error.message) : ofError(error))
  })
})

/** The candidates that may supply the backup, confirmed members first. */
export const sourcesOf = (comparison: Comparison, candidates: ReadonlyArray<string>): ReadonlyArray<string> => {
  if (comparison._tag !== "Compared") return candidates
  const { confirmed, differing } = comparison
  return candidates.filter((id) => !differing.includes(id))
    .sort((one, other) => Number(confirmed.includes(other)) - Number(confirmed.includes(one)))
}

/**
 * Returns undefined if a backup from this node may replace older backups. Otherwise returns the reason to keep them.
 */
export const objectionTo = (comparison: Comparison, node: string): string | undefined => {
  if (comparison._tag !== "Compared") return comparison._tag === "Failed" ? comparison.reason : undefined
  const { confirmed, differing, missing } = comparison
  // Keep older backups even if `node` is in the majority, because snapshots copy corrupt rows between members.
  if (differing.length > 0) return `the rows of ${differing.join(", ")} differ. ${seeAlarms}`
  // Also keep them if a member returned no hash, because that member may be rebuilding a diverged database.
  if (missing.length > 0) return `${missing.join(", ")} returned no hash`
  return confirmed.includes(node) ? undefined : `${node} returned no hash`
}

/** A comparison says nothing about a backup that has no database, or whose cluster has one member. */
export const relevantTo = (comparison: Comparison, { members }: Backup.Description, verdict: Verdict): Comparison =>
  verdict.database !== "none" && members.length > 1 ? comparison : unneeded

/**
 * Some setups, such as directory backups, can never compare the members' rows. Their backups are still pruned so that
 * the disk does not fill up, but the oldest backup is kept as a fallback.
 */
export const keepsOldest = (comparison: Comparison) => comparison._tag === "Unsupported"
