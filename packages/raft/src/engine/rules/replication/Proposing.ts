/**
 * Adding entries to the leader's own log (§3.5).
 */
import * as Struct from "effect/Struct"
import type { Propose } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import type * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"
import * as Successor from "../election/Successor.ts"

/** What a leader adds to its log: commands, the entry that opens its term, or a membership. */
export interface Addition {
  readonly count: number
  readonly batch?: number
  readonly bytes?: number
  readonly membership?: Membership.Membership
  /** Set if the term and the vote are new as well: they become durable in the same write. */
  readonly hardState?: true
}

/** Adds entries of this term to the leader's log. The leader does not wait for its own disk before it sends them. */
export const addToLog = (
  state: State<Leader>,
  { batch, bytes, count, hardState, membership }: Addition
): readonly [State<Leader>, Output] => {
  const from = state.log.last + 1
  const to = state.log.last + count
  const runs = [{ start: from, term: state.term }]
  const memberships = membership === undefined ? noMemberships : [{ index: from, membership: asEntry(membership) }]
  const log = Log.append(state.log, runs, to, memberships, bytes)
  const append = { from, to, runs, batch, memberships }
  return write(state, hardState === undefined ? { log, append } : { log, append, hardState })
}

/** A membership that was made from the one in the boundary still names the change before it. */
const asEntry = (membership: Membership.Membership): Membership.Membership =>
  membership.lastChange === undefined ? membership : Struct.omit(membership, ["lastChange"])

export const noMemberships: ReadonlyArray<Log.MembershipEntry> = []

/** Gives commands a place in the log, unless too many entries are outstanding or leadership is being handed over. */
export const onPropose = (state: State<Leader>, { batch, bytes = 0, count, isAwaited }: Propose): Next => {
  if (isFull(state, count, bytes) || isHandingOver(state)) {
    return next(state, { _tag: "Refused", batch, reason: "Busy" })
  }
  const [appended, written] = addToLog(state, { count, batch, bytes })
  const { log: { last: to }, term } = appended
  const from = state.log.last + 1
  const waiter = { batch, from, to, term, isAwaited }
  const waiters = state.waiters.length === 0 ? [waiter] : [...state.waiters, waiter]
  return next({ ...appended, waiters }, { _tag: "Accepted", batch, from, to, term }, written)
}

/**
 * Whether `count` more entries would exceed the bounds on entries that are not applied yet. A batch alone always fits.
 */
export const isFull = ({ applied, log, settings }: State, count: number, bytes: number): boolean => {
  const { maxBytesOutstanding, maxEntriesOutstanding } = settings
  if (log.last > applied && log.last - applied + count > maxEntriesOutstanding) return true
  return Sizes.exceed(log.sizes, applied, log.last, Math.max(0, maxBytesOutstanding - bytes))
}

/**
 * Whether the leader adds nothing more to its log, so that its successor can catch up (§3.10). It waits for no longer
 * than an election timeout, and then for as long again once it has asked the successor to stand.
 */
const isHandingOver = (state: State<Leader>): boolean => {
  const { now, transfer } = state
  if (transfer === undefined || transfer.isAsked) return transfer !== undefined
  return now < (transfer.waitsUntil ?? Number.POSITIVE_INFINITY) && isNearlyThere(state, transfer.to)
}

/** Whether a successor answers, has nearly the whole log, and has no work to do before it can lead. */
export const isNearlyThere = ({ log, now, role, settings }: State<Leader>, id: NodeId): boolean => {
  const successor = Progress.find(role.progress, id)
  return successor !== undefined && !Successor.isBusy(successor)
    && now - successor.heardAt < settings.electionTimeout
    && log.last - successor.match <= settings.maxEntriesPerMessage
}

/**
 * Whether this node leads, and may take commands now. It has to apply the first entry of its term before: only then it
 * knows which commands have counted, and what time it is in the cluster.
 */
export const takesCommands = (state: State): boolean =>
  isLeader(state) && state.applied >= state.role.since && !isHandingOver(state)

/** Refuses commands on a node that does not lead. They did not happen. */
export const refuseProposal = (state: State, { batch }: Propose): Next =>
  next(state, { _tag: "Refused", batch, reason: "NotLeader" })
