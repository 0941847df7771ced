/**
 * Leader leases: reads without a round trip, while no other node can be leader (§6.4.1).
 *
 * A member that acknowledges a heartbeat rejects all candidates for an election timeout. A round acknowledged by a
 * quorum therefore gives the leader a lease from the start of that round. This assumes bounded clock drift, and
 * `maxClockDrift` shortens the lease accordingly.
 *
 * The promise to reject candidates (the lease promise) delays failover (`FastFailover`), so the leader requests it only
 * while lease reads are in use. At other times its messages waive the lease.
 */
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Quorum from "../../data/Quorum.ts"
import type { Leader, State } from "../../data/State.ts"
import { identityOf } from "../cluster/ClusterId.ts"
import * as Heartbeat from "../election/Heartbeat.ts"

/** How long the leader keeps requesting a lease after a lease read, in election timeouts. */
const idleTimeouts = 2

/** Whether the leader's messages request the lease promise. */
export const isRequested = ({ now, role }: State<Leader>): boolean =>
  now < (role.lease.requestedUntil ?? Number.NEGATIVE_INFINITY)

/** Records a lease read. If the leader was not requesting a lease yet, it starts a heartbeat round to obtain one. */
export const request = (state: State<Leader>): State<Leader> => {
  const requestedUntil = state.now + idleTimeouts * state.settings.electionTimeout
  if (isRequested(state)) return { ...state, role: { ...state.role, lease: { ...state.role.lease, requestedUntil } } }
  const { role } = Heartbeat.beginRound(state)
  return { ...state, role: { ...role, lease: { ...role.lease, sequence: role.sequence, requestedUntil } } }
}

/**
 * The election timeout that the members agreed on in the log, or `undefined` until they have agreed. Members reject
 * candidates for this long after leader contact. If the driver does not report log formats, no agreement takes place.
 * The local setting then applies, and must be the same on all nodes.
 */
const agreedTimeout = (state: State): number | undefined =>
  Log.membership(state.log).electionTimeout
    ?? (identityOf(state).drawn === 0 ? state.settings.electionTimeout : undefined)

/** The latest round that a quorum has acknowledged. A member counts only if its log has the agreed timeout. */
const confirmedRound = (state: State<Leader>): number => {
  const { log } = state
  const index = Log.membership(log).electionTimeout === undefined ? 0 : Log.membershipIndex(log)
  return Quorum.reachedByOthers(
    state,
    state.role.sequence,
    (progress) => progress !== undefined && progress.match >= index ? progress.acknowledged : 0
  )
}

/**
 * The lease expiry: no other node can be leader before this time. Minus infinity if there is no lease:
 *
 * - until the leader has requested a lease and a quorum has acknowledged the request;
 * - before an entry from the leader's own term is committed;
 * - during a leadership transfer, and afterwards until a new entry commits (before that, a delayed `TimeoutNow` could
 *   still elect the target);
 * - until the members have agreed on an election timeout;
 * - after a membership change, until a quorum of the new voters has acknowledged a round.
 */
export const leaseEnd = (state: State<Leader>): number => {
  const { lease, rounds, since } = state.role
  const isVoid = state.transfer !== undefined || state.commit < Math.max(since, lease.index)
  const confirmed = confirmedRound(state)
  if (isVoid || !isRequested(state) || confirmed < lease.sequence) return Number.NEGATIVE_INFINITY
  if (Membership.isSoleVoter(Log.membership(state.log), state.id)) return Number.POSITIVE_INFINITY
  const agreed = agreedTimeout(state)
  const roundStart = rounds.findLast((round) => round.sequence <= confirmed)?.at
  if (agreed === undefined || roundStart === undefined) return Number.NEGATIVE_INFINITY
  // Cap the lease at the leader's own election timeout, so that the lease ends before the check-quorum deadline.
  const duration = Math.min(agreed, state.settings.electionTimeout)
  return roundStart + duration * (1 - state.settings.maxClockDrift / 100)
}
