/** Appends entries to the leader's own log (§3.5). */
import * as Struct from "effect/Struct"
import type { Propose } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import type * as Membership from "../../data/membership/Membership.ts"
import * as RemovedMembers from "../../data/membership/RemovedMembers.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"
import * as Successor from "../election/Successor.ts"

/** Entries for the leader to append: commands, the first entry of its term, or a membership. */
export interface Addition {
  readonly count: number
  readonly batch?: number
  readonly bytes?: number
  readonly membership?: Membership.Membership
  /** Set to persist a new term and vote in the same write. */
  readonly hardState?: true
}

/** Appends entries in the current term. The leader replicates them without waiting for its own disk. */
export const addToLog = (
  state: State<Leader>,
  { batch, bytes, count, hardState, membership }: Addition
): readonly [State<Leader>, Output] => {
  const from = state.log.last + 1
  const to = state.log.last + count
  const runs = [{ start: from, term: state.term }]
  const memberships = membership === undefined
    ? noMemberships
    : [{ index: from, membership: asEntry(state, membership) }]
  const log = Log.append(state.log, runs, to, memberships, bytes)
  const append = { from, to, runs, batch, memberships }
  return write(state, hardState === undefined ? { log, append } : { log, append, hardState })
}

/** Lists the removed members. Strips `lastChange`, which belongs only in snapshots and in the last compacted entry. */
const asEntry = ({ log, role }: State<Leader>, membership: Membership.Membership): Membership.Membership =>
  RemovedMembers.carryOver(
    log,
    membership.lastChange === undefined ? membership : Struct.omit(membership, ["lastChange"]),
    (id) => Progress.find(role.progress, id)?.incarnation
  )

export const noMemberships: ReadonlyArray<Log.MembershipEntry> = []

/** Appends commands, unless too many entries are outstanding or a leadership transfer blocks them. */
export const onPropose = (state: State<Leader>, { batch, bytes = 0, count, isAwaited }: Propose): Next => {
  if (isFull(state, count, bytes) || isPausedForTransfer(state)) {
    return next(state, { _tag: "Refused", batch, reason: "Busy" })
  }
  const [appended, written] = addToLog(state, { count, batch, bytes })
  const { log: { last: to }, term } = appended
  const from = state.log.last + 1
  const waiter = { batch, from, to, term, isAwaited }
  const waiters = state.waiters.length === 0 ? [waiter] : [...state.waiters, waiter]
  return next({ ...appended, waiters }, { _tag: "Accepted", batch, from, to, term }, written)
}

/** Whether `count` more entries would exceed the limits on unapplied entries. Never true if all are applied. */
export const isFull = ({ applied, log, settings }: State, count: number, bytes: number): boolean => {
  const { maxBytesOutstanding, maxEntriesOutstanding } = settings
  if (log.last > applied && log.last - applied + count > maxEntriesOutstanding) return true
  return Sizes.exceed(log.sizes, applied, log.last, Math.max(0, maxBytesOutstanding - bytes))
}

/**
 * Whether the leader has stopped appending so that the transfer target can catch up (§3.10). This lasts at most one
 * election timeout, plus another after `TimeoutNow` is sent.
 */
const isPausedForTransfer = (state: State<Leader>): boolean => {
  const { now, transfer } = state
  if (transfer === undefined || transfer.isAsked) return transfer !== undefined
  return now < (transfer.waitsUntil ?? Number.POSITIVE_INFINITY) && isNearlyCaughtUp(state, transfer.to)
}

/** Whether the transfer target is responsive, nearly caught up and not busy. */
export const isNearlyCaughtUp = ({ log, now, role, settings }: State<Leader>, id: NodeId): boolean => {
  const successor = Progress.find(role.progress, id)
  return successor !== undefined && !Successor.isBusy(successor)
    && now - successor.heardAt < settings.electionTimeout
    && log.last - successor.match <= settings.maxEntriesPerMessage
}

/**
 * Whether this node is the leader and ready for commands. It must first apply the first entry of its term, so that its
 * session table and cluster time are current.
 */
export const takesCommands = (state: State): boolean =>
  isLeader(state) && state.applied >= state.role.since && !isPausedForTransfer(state)

export const rejectProposal = (state: State, { batch }: Propose): Next =>
  next(state, { _tag: "Refused", batch, reason: "NotLeader" })
