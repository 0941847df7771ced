/**
 * The cluster ID (`origin`), which identifies the cluster that a log belongs to.
 *
 * Once the entry with the cluster ID is known to be committed, a node *confirms* the ID by writing it into its log
 * boundary. Nodes advertise only confirmed IDs, because an unconfirmed ID can change: if the first leader is replaced
 * before its entry commits, the next leader may choose another ID. The first leader must then still be able to join the
 * cluster.
 *
 * After confirming, a node rejects peers from other clusters (`PeerHandshake`), and accepts messages from leaders and
 * candidates only if they advertise the same ID (`isAccepted`). All checks are skipped for messages without a cluster
 * identity (`past`), which some transports do not carry.
 */
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { Message } from "../../data/Message.ts"
import { type Next, next, write } from "../../data/Next.ts"
import { type Identity, type Past, unidentified } from "../../data/Peer.ts"
import type { State } from "../../data/State.ts"

/** The value advertised for a non-empty log without a cluster ID. */
export const unknownOrigin = 1

export const identityOf = ({ identity = unidentified }: State): Identity => identity

export const update = (state: State, change: Partial<Identity>): State => ({
  ...state,
  identity: { ...identityOf(state), ...change }
})

/** The cluster ID, if it is known to be committed. */
export const confirmedOrigin = (log: Log.Log): number | undefined => log.boundary.membership.origin

/** Whether the node has no entries and no snapshot, and so has never been part of a cluster. */
export const isEmpty = ({ log, snapshot }: State): boolean => log.last === 0 && snapshot.index === 0

/** The cluster identity that this node advertises. */
export const pastOf = (state: State): Past => {
  const { log } = state
  const isOld = log.last > 0 && Log.membership(log).origin === undefined
  return {
    origin: confirmedOrigin(log) ?? (isOld ? unknownOrigin : 0),
    founders: isEmpty(state) ? identityOf(state).founders : 0
  }
}

// ---- confirming the cluster ID ----

/** The first entry in this log that contains a cluster ID. */
const entryOfOrigin = (log: Log.Log): Log.MembershipEntry | undefined =>
  log.memberships.find(({ membership }) => membership.origin !== undefined)

/** Whether the cluster ID can be confirmed now: its entry is committed, or a peer has confirmed the same ID. */
export const isConfirmationDue = (state: State): boolean => {
  const { commit, identity, log } = state
  if (confirmedOrigin(log) !== undefined || log.memberships.length === 0) return false
  const entry = entryOfOrigin(log)
  return entry !== undefined && (entry.index <= commit || entry.membership.origin === identity?.told)
}

export const rewriteBoundary = (state: State, membership: Membership.Membership): Next => {
  const boundary = { ...state.log.boundary, membership }
  const [rewritten, written] = write({ ...state, log: { ...state.log, boundary } }, { boundary })
  return next(rewritten, written)
}

const writeOrigin = (state: State, origin: number): Next =>
  rewriteBoundary(state, { ...state.log.boundary.membership, format: 1, origin })

/** Confirms the cluster ID as soon as possible. */
export const confirmOrigin = (state: State): Next | undefined => {
  const origin = isConfirmationDue(state) ? entryOfOrigin(state.log)?.membership.origin : undefined
  return origin === undefined ? undefined : writeOrigin(state, origin)
}

/**
 * Whether `origin` can be this node's cluster ID. Either the local log contains `origin`, or the sender is a member
 * whose disk ID matches the membership.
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

/** Records the cluster identity that a peer advertises. */
export const learnPast = (state: State, id: NodeId, incarnation: number | undefined, { origin }: Past): State => {
  const { met, told } = identityOf(state)
  if (isEmpty(state)) return origin === 0 || met !== undefined ? state : update(state, { met: { id, at: state.now } })
  const isRelevant = origin > unknownOrigin && origin !== told && confirmedOrigin(state.log) === undefined
  return isRelevant && isOwnOrigin(state, origin, id, incarnation) ? update(state, { told: origin }) : state
}

const fromLeadersAndCandidates: ReadonlyArray<Message["_tag"]> = [
  "AppendEntries",
  "InstallSnapshot",
  "RequestVote",
  "TimeoutNow"
]

/**
 * Whether a message passes the cluster ID check. A node with a confirmed ID ignores other clusters, and ignores leaders
 * and candidates that have not confirmed the same ID. Other messages need no confirmed ID, so an initial member that
 * lost the first election can still respond.
 */
export const isAccepted = ({ log }: State, { message, past }: Receive): boolean => {
  const origin = confirmedOrigin(log)
  if (origin === undefined || past === undefined || past.origin === origin) return true
  return past.origin <= unknownOrigin && !fromLeadersAndCandidates.includes(message._tag)
}

/**
 * Records the sender's cluster identity. A node with an empty log joins the cluster of the leader that sends it entries
 * or a snapshot, and persists the cluster ID first.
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

/** Whether `isAccepted` or `learnFrom` may affect this message. Almost never true once the cluster ID is confirmed. */
export const isRelevant = (state: State, { past }: Receive): boolean => {
  if (past === undefined) return false
  const origin = confirmedOrigin(state.log)
  return origin === undefined ? past.origin > unknownOrigin || isEmpty(state) : past.origin !== origin
}
