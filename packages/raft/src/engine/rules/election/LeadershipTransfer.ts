/**
 * Leadership transfer (§3.10).
 *
 * The leader replicates its log to the target, stops accepting commands once the target has nearly caught up, and sends
 * `TimeoutNow`. That message is not acknowledged, so only a leader in a later term proves success. If no such leader
 * appears within an election timeout, the old leader resumes.
 */
import type { TransferLeadership } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, send } from "../../data/Next.ts"
import type { Output, TransferRefusal } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import { isLeader, type Leader, nobody, type State, type Transfer, transferEnd } from "../../data/State.ts"
import * as Proposing from "../replication/Proposing.ts"
import * as Successor from "./Successor.ts"

const transferFailed = (request: number, reason: TransferRefusal): Output => ({
  _tag: "TransferFailed",
  request,
  reason
})

export const rejectTransfer = (state: State, { request }: TransferLeadership): Next =>
  next(state, transferFailed(request, "NotLeader"))

/** Cancels the transfer. If `TimeoutNow` was already sent, the target may still start an election. */
export const abortTransfer = (state: State): Next =>
  state.transfer === undefined
    ? next(state)
    : next({ ...state, transfer: undefined }, transferFailed(state.transfer.request, "Aborted"))

/** Starts a transfer. It supersedes an earlier one that has not sent `TimeoutNow` yet. */
export const onTransferLeadership = (state: State<Leader>, { deadline, request, to }: TransferLeadership): Next => {
  if (to === state.id) return next(state, { _tag: "TransferDone", request, leader: to })
  if (!Successor.isCandidate(state, to)) return next(state, transferFailed(request, "NotVoter"))
  if (state.transfer?.isAsked === true) return next(state, transferFailed(request, "Pending"))
  const earlier = state.transfer === undefined ? [] : [transferFailed(state.transfer.request, "Superseded")]
  const transfer = { request, term: state.term, to, deadline, isAsked: false }
  return next({ ...state, transfer }, ...earlier)
}

/**
 * Starts an automatic transfer if another member should lead. This works even with a stalled disk, because replication
 * does not wait for the leader's writes.
 */
export const startAutomaticTransfer = (state: State): Next | undefined => {
  if (!isLeader(state) || state.transfer !== undefined) return undefined
  const to = Successor.automaticTransferTarget(state)
  if (to === undefined) return undefined
  const deadline = state.now + state.settings.electionTimeout
  const transfer = { request: nobody, term: state.term, to, deadline, isAsked: false }
  return next({ ...state, transfer })
}

/** Advances the transfer, and ends it when there is a new leader or the deadline passes. */
export const continueTransfer = (state: State): Next | undefined => {
  const { leader, now, term, transfer } = state
  if (transfer === undefined) return undefined
  const { request, to } = transfer
  if (term > transfer.term && leader !== undefined) {
    const after = leader === to ? Successor.clearCooldown(state, to) : state
    return next({ ...after, transfer: undefined }, { _tag: "TransferDone", request, leader })
  }
  if (now >= transferEnd(state)) {
    return next({ ...Successor.startCooldown(state, to), transfer: undefined }, transferFailed(request, "Timeout"))
  }
  return isLeader(state) && !transfer.isAsked ? prepare(state, transfer) : undefined
}

/** Sends `TimeoutNow` once the target has the whole log on disk and is not busy. */
const prepare = (state: State<Leader>, transfer: Transfer): Next | undefined => {
  const { log, now, role, settings: { electionTimeout }, term } = state
  const { deadline, request, to } = transfer
  if (!Membership.isVoter(Log.membership(log), to)) {
    return next({ ...state, transfer: undefined }, transferFailed(request, "NotVoter"))
  }
  const successor = Progress.find(role.progress, to)
  if (successor?.match !== log.last || Successor.isBusy(successor)) {
    if (transfer.waitsUntil !== undefined || !Proposing.isNearlyCaughtUp(state, to)) return undefined
    return next({ ...state, transfer: { ...transfer, waitsUntil: now + electionTimeout } })
  }
  const last = Log.lastPosition(log)
  // Suspend the lease until a newer entry commits. Before that, a delayed `TimeoutNow` can still elect the target.
  const lease = { ...role.lease, index: log.last + 1 }
  const sent = { ...transfer, leadsUntil: Math.min(deadline, now + electionTimeout), isAsked: true }
  const transferring = { ...state, transfer: sent, role: { ...role, lease } }
  return next(transferring, send(transferring, to, { _tag: "TimeoutNow", from: state.id, term, last }))
}
