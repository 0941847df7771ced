/**
 * A node whose disk has lost entries that it had acknowledged (§3.6.1).
 *
 * A leader may have committed those entries by counting this node. If the node voted now, it could help to elect a
 * leader that lacks them, or become one itself. So it takes part in no election until its log is as up to date as it
 * was. What it acknowledges meanwhile is true, and counts. If a majority is damaged, nobody can be elected, and the
 * cluster waits for an operator (`LastResort`).
 *
 * A leader repairs the log like that of any member that was away. The node starts in a term in which it has not voted,
 * and in which no leader knows how long its log had been.
 *
 * The newest entries can also be lost without a trace, so that the disk looks as if they had never been written. Then
 * the node does not know of its loss. Its leader finds out, because the node refuses to go on from what it had
 * acknowledged (`Progress.isLoss`). From that leader's message the node learns which committed entry it lacks
 * (`State.lacks`), and votes for no candidate without it.
 */
import * as Log from "../../data/Log.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { MemberLoss, State } from "../../data/State.ts"

export const isRepairing = ({ lost }: State): boolean => lost !== undefined

/** The losses that this node has found as the leader, without those of nodes that were removed since. */
export const lossesOfMembers = ({ log, losses }: State): ReadonlyArray<MemberLoss> =>
  losses.filter(({ id }) => Membership.find(Log.membership(log), id) !== undefined)

/** How up to date a candidate must be for this node's vote: it needs all that this log holds or is known to lack. */
export const requiredOfCandidates = ({ lacks, log }: State): LogPosition.LogPosition => {
  const last = Log.lastPosition(log)
  return lacks === undefined || LogPosition.isUpToDate(last, lacks) ? last : lacks
}

/**
 * Ends the repair once the log on the disk is as up to date as it was. If it ends in the same term, it is the log that
 * was lost. If it ends in a later one, it agrees with a leader that had everything committed before its term.
 */
export const finishRepair = (state: State): Next | undefined => {
  const { durability: { durable }, lacks, log, lost } = state
  if (lost === undefined && lacks === undefined) return undefined
  const term = Log.termAt(log, durable)
  const reaches = (position: LogPosition.LogPosition | undefined) =>
    position === undefined || (typeof term === "number" && LogPosition.isUpToDate({ term, index: durable }, position))
  const complete = lacks !== undefined && reaches(lacks) ? { ...state, lacks: undefined } : state
  if (lost === undefined || !reaches(lost)) return next(complete)
  const [repaired, written] = write({ ...complete, lost: undefined }, { hardState: true, isRepaired: true })
  return next(repaired, written)
}
