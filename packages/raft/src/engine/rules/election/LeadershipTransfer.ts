/**
 * Handing leadership to another node (§3.10).
 *
 * The leader brings its successor up to date, accepts no more commands once that is nearly done, and asks it to stand
 * for election. It cannot know whether the request arrived. Only a leader in a later term shows that the transfer has
 * succeeded. An election timeout after the request, the old leader goes on as before.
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

/** Refuses a transfer on a node that does not lead. */
export const refuseTransfer = (state: State, { request }: TransferLeadership): Next =>
  next(state, transferFailed(request, "NotLeader"))

/** Gives up the transfer. If the successor was asked already, it may still stand. */
export const abortTransfer = (state: State): Next =>
  state.transfer === undefined
    ? next(state)
    : next({ ...state, transfer: undefined }, transferFailed(state.transfer.request, "Aborted"))

/** Begins a transfer. It replaces an earlier one whose successor was not asked to stand yet. */
export const onTransferLeadership = (state: State<Leader>, { deadline, request, to }: TransferLeadership): Next => {
  if (to === state.id) return next(state, { _tag: "TransferDone", request, leader: to })
  if (!Successor.isCandidate(state, to)) return next(state, transferFailed(request, "NotVoter"))
  if (state.transfer?.isAsked === true) return next(state, transferFailed(request, "Pending"))
  const earlier = state.transfer === undefined ? [] : [transferFailed(state.transfer.request, "Superseded")]
  const transfer = { request, term: state.term, to, deadline, isAsked: false }
  return next({ ...state, transfer }, ...earlier)
}

/** Hands over by itself if another member should lead. The leader's own entries reach the others without its disk. */
export const handOver = (state: State): Next | undefined => {
  if (!isLeader(state) || state.transfer !== undefined) return undefined
  const to = Successor.heirOf(state)
  if (to === undefined) return undefined
  const deadline = state.now + state.settings.electionTimeout
  const transfer = { request: nobody, term: state.term, to, deadline, isAsked: false }
  return next({ ...state, transfer })
}

/** Ends the transfer in time, by a new leader or without one. Until then, brings it nearer to its end. */
export const continueTransfer = (state: State): Next | undefined => {
  const { leader, now, term, transfer } = state
  if (transfer === undefined) return undefined
  const { request, to } = transfer
  if (term > transfer.term && leader !== undefined) {
    const after = leader === to ? Successor.forgetReluctance(state, to) : state
    return next({ ...after, transfer: undefined }, { _tag: "TransferDone", request, leader })
  }
  if (now >= transferEnd(state)) {
    return next({ ...Successor.noteReluctance(state, to), transfer: undefined }, transferFailed(request, "Timeout"))
  }
  return isLeader(state) && !transfer.isAsked ? prepare(state, transfer) : undefined
}

/** Asks the successor to stand once its log is complete and durable, and it has no work to do first. */
const prepare = (state: State<Leader>, transfer: Transfer): Next | undefined => {
  const { log, now, role, settings: { electionTimeout }, term } = state
  const { deadline, request, to } = transfer
  if (!Membership.isVoter(Log.membership(log), to)) {
    return next({ ...state, transfer: undefined }, transferFailed(request, "NotVoter"))
  }
  const successor = Progress.find(role.progress, to)
  if (successor?.match !== log.last || Successor.isBusy(successor)) {
    if (transfer.waitsUntil !== undefined || !Proposing.isNearlyThere(state, to)) return undefined
    return next({ ...state, transfer: { ...transfer, waitsUntil: now + electionTimeout } })
  }
  const last = Log.lastPosition(log)
  // The message may arrive late. The successor can win with it until an entry is committed that it does not have.
  const lease = { ...role.lease, index: log.last + 1 }
  const asked = { ...transfer, leadsUntil: Math.min(deadline, now + electionTimeout), isAsked: true }
  const asking = { ...state, transfer: asked, role: { ...role, lease } }
  return next(asking, send(asking, to, { _tag: "TimeoutNow", from: state.id, term, last }))
}
