/**
 * Log repair for a node whose disk has lost acknowledged entries (§3.6.1).
 *
 * A leader may have committed those entries by counting this node. If the node voted now, it could elect itself or
 * another leader that lacks them. The node therefore stays out of elections until its log is as up to date as before.
 * Its new acknowledgements are valid and still count. If the intact voters are not a quorum, no leader can be elected
 * and an operator must intervene (`LastResort`).
 *
 * The leader repairs the log through normal replication. The node restarts in a new term. It cannot have voted in that
 * term, and that term's leader will not rely on the node's old match index.
 *
 * The latest entries can also be lost silently, as if they had never been written. The node then rejects an
 * `AppendEntries` because it lacks the `previous` entry. The leader detects the loss, because the node had acknowledged
 * that entry (`Progress.isLoss`). If that entry is committed, the node records it (`State.lacks`) and votes only for
 * candidates that have it. The node does the same at startup if a state machine's disk is ahead of the log.
 */
import * as Log from "../../data/Log.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { MemberLoss, State } from "../../data/State.ts"

export const isRepairing = ({ lost }: State): boolean => lost !== undefined

/**
 * Returns the latest entry that a state machine has applied but the log lacks. Waiting for that entry cannot block an
 * election among an intact quorum, because every quorum has the entry. A sole voter has no peer to wait for.
 */
export const missingAtStart = (
  id: LogPosition.NodeId,
  log: Log.Log,
  applied: ReadonlyArray<LogPosition.LogPosition> = []
): LogPosition.LogPosition | undefined => {
  if (Membership.isSoleVoter(Log.membership(log), id)) return undefined
  // Ignore compacted entries, because the term of a restored backup can be an estimate.
  const missing = applied.filter((each) =>
    each.index > log.boundary.index && !LogPosition.isUpToDate(Log.lastPosition(log), each)
  )
  return missing.find((each) => missing.every((other) => LogPosition.isUpToDate(each, other)))
}

/** Records a committed entry that the log lacks. The latest such entry is kept, because a leader probes backwards. */
export const recordMissing = (state: State, position: LogPosition.LogPosition): State =>
  state.lacks !== undefined && LogPosition.isUpToDate(state.lacks, position) ? state : { ...state, lacks: position }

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
 * Whether the log is committed up to the index of a missing entry, so that the entry can no longer arrive. That happens
 * if a quorum has lost the entry. An entry of a later epoch can still arrive, because it replaces committed entries.
 */
const isSuperseded = ({ commit, durability, log }: State, { index, term }: LogPosition.LogPosition): boolean =>
  Math.min(commit, durability.durable) >= index && LogPosition.epochOf(term) <= LogPosition.epochOf(Log.lastTerm(log))

/**
 * Ends the repair once the durable log is as up to date as before the loss. Suppose the last lost entry had term 5. If
 * the log now ends in term 5, it has all lost entries again. If it ends in term 6, it matches the log of that term's
 * leader, which had every entry committed earlier.
 */
export const finishRepair = (state: State): Next | undefined => {
  const { durability: { durable }, lacks, log, lost } = state
  if (lost === undefined && lacks === undefined) return undefined
  const term = Log.termAt(log, durable)
  const reaches = (position: LogPosition.LogPosition | undefined) =>
    position === undefined || (typeof term === "number" && LogPosition.isUpToDate({ term, index: durable }, position))
  const complete = lacks !== undefined && (reaches(lacks) || isSuperseded(state, lacks))
    ? { ...state, lacks: undefined }
    : state
  if (lost === undefined || !reaches(lost)) return next(complete)
  const [repaired, written] = write({ ...complete, lost: undefined }, { hardState: true, isRepaired: true })
  return next(repaired, written)
}
