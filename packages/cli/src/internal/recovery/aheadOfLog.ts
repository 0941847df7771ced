/** Detects a log that has lost its end without a checksum error, for example because its last segment was deleted. */
import * as Inspection from "@effect-raft/storage/Inspection"
import { Membership } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import type { Examined } from "../sql/examine.ts"
import { endOfLog } from "./recoverySources.ts"

/** A snapshot or database that includes entries after the end of the log. */
export interface Ahead {
  readonly path: string
  readonly index: number
}

/** Returns the files that are ahead of the log in `report`. */
export const find = (report: Inspection.Report, databases: ReadonlyArray<Examined>): ReadonlyArray<Ahead> =>
  [...(report.otherSnapshots ?? []).filter(({ isOrphaned }) => !isOrphaned), ...databases]
    .flatMap(({ index = 0, path }) => index > endOfLog(report) ? [{ path, index }] : [])

/**
 * Whether a crash explains files that are ahead of the log. A node may apply an entry or receive a snapshot before its
 * own log write completes, unless it is the sole voter.
 */
export const isExplainedByCrash = ({ isTrimmed, membership, owner }: Inspection.Report): boolean =>
  isTrimmed !== true && owner !== undefined && !Membership.isSoleVoter(membership, owner.node)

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
