/** Summarizes a stopped node for offline disaster recovery. */
import * as Inspection from "@effect-raft/storage/Inspection"
import * as Survival from "@effect-raft/storage/Survival"
import { type LastResort, LogPosition, Membership } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import { nothingChanged } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
import * as DivergenceWarning from "./divergenceWarning.ts"
import * as Examine from "./examine.ts"

/**
 * Like `Survival.summarize`, but also reads the node's SQL databases. If a database is ahead of the log, the node will
 * vote only for candidates that have the database's last entry, so a quorum may be unable to elect a leader.
 * `snapshotIndex` is the highest index among the snapshot files that the log does not reference, or 0.
 */
export const summarize = Effect.fnUntraced(function*(directory: string) {
  const report = yield* Inspection.inspect(directory)
  const { otherSnapshots = [], owner, stateFiles = [] } = report
  for (const warning of DivergenceWarning.ofDirectory(report)) yield* Output.say(warning)
  const databases = yield* Effect.forEach(stateFiles, (path) => Examine.examine(path, owner?.incarnation))
  // Read the log last, so that a node that is still running does not appear to have lost entries.
  let summary: LastResort.Summary = yield* Survival.summarize(directory)
  for (const { detail, index, path, term = 0 } of databases) {
    if (index === undefined) yield* Output.say(`WARNING: the plan ignores the database ${path}: ${detail}`)
    else if (index > summary.commit && !LogPosition.isUpToDate(summary.lacks ?? summary.last, { index, term })) {
      summary = { ...summary, lacks: { index, term } }
    }
  }
  if (summary.lacks !== undefined && Membership.isSoleVoter(summary.membership, summary.id)) {
    return yield* nothingChanged(
      `${summary.id} is the only voter, and its database is ahead of its log. Run \`effect-raft doctor\` on ${directory}`
    )
  }
  const { id, last } = summary
  const { index = 0, path } = otherSnapshots.at(-1) ?? {}
  if (index > last.index) {
    yield* Output.say(`WARNING: the log of ${id} ends at entry ${last.index}, but ${path} includes entry ${index}`)
  }
  return { directory, summary, snapshotIndex: index }
})
