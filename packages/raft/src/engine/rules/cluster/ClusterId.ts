/**
 * Which cluster a log belongs to, and whose messages are heard.
 *
 * A node *confirms* the origin of its cluster once it knows that the entry with it is committed: it writes the boundary
 * of its log again, with the origin. Nodes tell each other only confirmed origins. A founder that lost the first
 * election may hold an entry with an origin that nobody else ever sees, and must still be able to join the others.
 *
 * A node that has confirmed its origin refuses nodes of other clusters (`PeerHandshake`), and hears leaders and
 * candidates only if they tell the same origin (`isHeard`). Without `past` in a message, as from a transport that does
 * not carry it, all of this is left out.
 */
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { Message } from "../../data/Message.ts"
import { type Next, next, write } from "../../data/Next.ts"
import { type Identity, type Past, unidentified } from "../../data/Peer.ts"
import type { State } from "../../data/State.ts"

/** What a node with entries tells if its log has no origin. */
export const unknownOrigin = 1

/** What is known beside the log. */
export const identityOf = ({ identity = unidentified }: State): Identity => identity

export const update = (state: State, change: Partial<Identity>): State => ({
  ...state,
  identity: { ...identityOf(state), ...change }
})

/** The origin that this node knows to be committed. */
export const confirmedOrigin = (log: Log.Log): number | undefined => log.boundary.membership.origin

/** Whether the log has neither entries nor a snapshot. Such a node has never been part of a cluster. */
export const isEmpty = ({ log, snapshot }: State): boolean => log.last === 0 && snapshot.index === 0

/** What this node tells others of its cluster. */
export const pastOf = (state: State): Past => {
  const { log } = state
  const isOld = log.last > 0 && Log.membership(log).origin === undefined
  return {
    origin: confirmedOrigin(log) ?? (isOld ? unknownOrigin : 0),
    founders: isEmpty(state) ? identityOf(state).founders : 0
  }
}

// ---- confirming the origin ----

/** The entry that gave the cluster its origin, as far as this node holds it. */
const entryOfOrigin = (log: Log.Log): Log.MembershipEntry | undefined =>
  log.memberships.find(({ membership }) => membership.origin !== undefined)

/**
 * Whether this node can confirm an origin now: the entry with it is committed, or a peer has confirmed the same one.
 */
export const isConfirmationDue = (state: State): boolean => {
  const { commit, identity, log } = state
  if (confirmedOrigin(log) !== undefined || log.memberships.length === 0) return false
  const entry = entryOfOrigin(log)
  return entry !== undefined && (entry.index <= commit || entry.membership.origin === identity?.told)
}

/** Writes the boundary of the log again, with another membership. */
export const rewriteBoundary = (state: State, membership: Membership.Membership): Next => {
  const boundary = { ...state.log.boundary, membership }
  const [rewritten, written] = write({ ...state, log: { ...state.log, boundary } }, { boundary })
  return next(rewritten, written)
}

const writeOrigin = (state: State, origin: number): Next =>
  rewriteBoundary(state, { ...state.log.boundary.membership, format: 1, origin })

/** Confirms the origin as soon as that is possible. */
export const confirmOrigin = (state: State): Next | undefined => {
  const origin = isConfirmationDue(state) ? entryOfOrigin(state.log)?.membership.origin : undefined
  return origin === undefined ? undefined : writeOrigin(state, origin)
}

/**
 * Whether `origin` can be that of this node's cluster: its own log has it, or a member tells it, on the disk it is
 * known by.
 */
const isOwnOrigin = (
  { log, ...state }: State,
  origin: number,
  id: NodeId,
  incarnation: number | undefined
): boolean => {
  const membership = Log.membership(log)
  if (membership.origin !== undefined) return membership.origin === origin
  const member = Membership.find(membership, id)
  return member !== undefined && (state.incarnation === undefined || member.incarnation === incarnation)
}

/** Records what a peer tells of its cluster. */
export const learnPast = (state: State, id: NodeId, incarnation: number | undefined, { origin }: Past): State => {
  const { met, told } = identityOf(state)
  if (isEmpty(state)) return origin === 0 || met !== undefined ? state : update(state, { met: { id, at: state.now } })
  const isNews = origin > unknownOrigin && origin !== told && confirmedOrigin(state.log) === undefined
  return isNews && isOwnOrigin(state, origin, id, incarnation) ? update(state, { told: origin }) : state
}

const fromLeadersAndCandidates: ReadonlyArray<Message["_tag"]> = [
  "AppendEntries",
  "InstallSnapshot",
  "RequestVote",
  "TimeoutNow"
]

/**
 * Whether a node hears a message at all. Once it has confirmed its origin it hears nothing from other clusters, and
 * leaders and candidates only if they have confirmed the same one. A founder that lost the first election can still
 * answer.
 */
export const isHeard = ({ log }: State, { message, past }: Receive): boolean => {
  const origin = confirmedOrigin(log)
  if (origin === undefined || past === undefined || past.origin === origin) return true
  return past.origin <= unknownOrigin && !fromLeadersAndCandidates.includes(message._tag)
}

/**
 * Records what the sender of a message tells of its cluster. A node with an empty log joins the cluster of the
 * leader that sends it entries or a snapshot, and writes down the origin before anything else.
 */
export const learnFrom = (state: State, { incarnation, message, past }: Receive): Next | undefined => {
  if (past === undefined || past.origin === 0) return undefined
  const learnt = learnPast(state, message.from, incarnation, past)
  const isFromLeader = message._tag === "AppendEntries" || message._tag === "InstallSnapshot"
  const joins = isFromLeader && isEmpty(state) && past.origin > unknownOrigin &&
    confirmedOrigin(state.log) === undefined
  if (joins) return writeOrigin(learnt, past.origin)
  return learnt === state ? undefined : next(learnt)
}

/**
 * Whether `isHeard` or `learnFrom` may have something to do with a message. They almost never have, once the origin is
 * confirmed.
 */
export const isNews = (state: State, { past }: Receive): boolean => {
  if (past === undefined) return false
  const origin = confirmedOrigin(state.log)
  return origin === undefined ? past.origin > unknownOrigin || isEmpty(state) : past.origin !== origin
}
