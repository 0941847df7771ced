/** Detects a log that has lost its end without a checksum error, for example because its last segment was deleted. */
import * as Inspection from "@effect-raft/storage/Inspection"
import { LogPosition, Membership } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import type { Examined } from "./examine.ts"
import { endOfLog } from "./recoverySources.ts"

/** A snapshot or database that includes entries after the end of the log. */
export interface Ahead {
  readonly path: string
  readonly index: number
  readonly term?: number | undefined
}

/** Whether a disaster recovery took place after the database's last entry. The operator has then accepted any loss. */
const predatesRecovery = ({ entries, snapshot }: Inspection.Report, { term }: Examined): boolean =>
  term !== undefined && LogPosition.epochOf(term) < LogPosition.epochOf(entries?.lastTerm ?? snapshot?.term ?? 0)

/** Returns the files that are ahead of the log in `report`. */
export const find = (report: Inspection.Report, databases: ReadonlyArray<Examined>): ReadonlyArray<Ahead> =>
  [
    ...(report.otherSnapshots ?? []).filter(({ isOrphaned }) => !isOrphaned),
    ...databases.filter((database) => !predatesRecovery(report, database))
  ]
    .flatMap(({ index = 0, path, term }) => index > endOfLog(report) ? [{ path, index, term }] : [])

/**
 * Whether a crash could explain files that are ahead of the log. A node may apply an entry or receive a snapshot before
 * its own log write completes, unless it is the sole voter.
 */
export const isExplainedByCrash = ({ isTrimmed, membership, owner }: Inspection.Report): boolean =>
  isTrimmed !== true && owner !== undefined && !Membership.isSoleVoter(membership, owner.node)

/**
 * Tells the operator how to distinguish a crash from a loss. If only a bare quorum runs, a candidate needs the vote of
 * every running node, so a shorter log cannot win.
 */
export const note = (ahead: ReadonlyArray<Ahead>): ReadonlyArray<string> => {
  const last = ahead.toSorted((one, other) => one.index - other.index).at(-1)
  if (last === undefined) return []
  const entry = `entry ${last.index}${last.term === undefined ? "" : ` in term ${last.term} or later`}`
  return [
    `WARNING: the log ends before the last entry of ${ahead.map(({ path }) => path).join(" and ")}. `
    + "`doctor` cannot tell whether a crash interrupted a write, which is harmless, or the log has lost its end. "
    + `Before you start any node, run \`doctor\` on every voter, and check whose log reaches ${entry}.`,
    "  - If some logs do, run those voters first, and add only as many others as a quorum needs. Start the rest once "
    + "`effect-raft status` shows a leader and no lag for the running voters. The leader resends the entries.",
    "  - If no log does, or no leader is elected, follow the recovery steps that `doctor --sources` prints for this "
    + "node. A log that ends before that entry does not count as intact in those steps."
  ]
}

/** The delay before each new read of the log, in milliseconds. */
const delays = [0, 250, 1500]

/**
 * Like `find`, but safe on a running node. Such a node has appended entries since the report, and may apply an entry
 * before writing it. A file therefore counts only if later reads of the log still end before the file's index.
 */
export const confirm = Effect.fnUntraced(function*(report: Inspection.Report, databases: ReadonlyArray<Examined>) {
  // A corrupt log is reported anyway.
  let ahead = report.damage.length > 0 ? [] : find(report, databases)
  for (const delay of delays) {
    if (ahead.length === 0) break
    yield* Effect.sleep(delay)
    const end = endOfLog(yield* Inspection.inspect(report.directory))
    ahead = ahead.filter(({ index }) => index > end)
  }
  return ahead
})
