/**
 * Log repair for a node whose disk has lost acknowledged entries (§3.6.1).
 *
 * A leader may have committed those entries by counting this node. If the node voted now, it could elect a leader that
 * lacks them, or become such a leader. The node therefore stays out of elections until its log is as up to date as
 * before. Its new acknowledgements are valid and still count. If a majority of the logs is corrupted, no leader can be
 * elected and an operator must intervene (`LastResort`).
 *
 * The leader repairs the log through normal replication. The node restarts in a new term, so it has cast no vote in
 * that term and no leader of that term has its old match index.
 *
 * The latest entries can also be lost silently, as if they had never been written. The leader detects this when the
 * node rejects an `AppendEntries` whose `previous` entry the node had acknowledged (`Progress.isLoss`). If that entry
 * is committed, the node records it (`State.lacks`) and votes only for candidates that have it.
 */
import * as Log from "../../data/Log.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { MemberLoss, State } from "../../data/State.ts"

export const isRepairing = ({ lost }: State): boolean => lost !== undefined

/** The losses that this node detected as leader, excluding members that have since been removed. */
export const lossesOfMembers = ({ log, losses }: State): ReadonlyArray<MemberLoss> =>
  losses.filter(({ id }) => Membership.find(Log.membership(log), id) !== undefined)

/**
 * The log position that a candidate must have reached to get this node's vote: this node's last entry, or a later
 * committed entry that it lacks.
 */
export const requiredOfCandidates = ({ lacks, log }: State): LogPosition.LogPosition => {
  const last = Log.lastPosition(log)
  return lacks === undefined || LogPosition.isUpToDate(last, lacks) ? last : lacks
}

/**
 * Ends the repair once the durable log is as up to date as before the loss. A log that ends in the term of the last
 * lost entry then contains all lost entries. A log that ends in a later term matches a leader that had every entry
 * committed before that term.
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
