/**
 * Reads without asking anyone, for as long as no other node can lead (§6.4.1).
 *
 * Members that have answered a heartbeat refuse every candidate for an election timeout. So a majority that answered a
 * round gives the leader a lease from the moment at which that round began. It relies on clocks that run at nearly the
 * same pace: `maxClockDrift` shortens the lease.
 */
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Quorum from "../../data/Quorum.ts"
import type { Leader, State } from "../../data/State.ts"
import { identityOf } from "../cluster/ClusterId.ts"

/**
 * How long members refuse other candidates after they have heard the leader. The members agree on it in the log.
 * Without a driver that tells formats, all nodes must have the same settings. Undefined while the members have not
 * agreed yet.
 */
const promisedTime = (state: State): number | undefined =>
  Log.membership(state.log).electionTimeout
    ?? (identityOf(state).drawn === 0 ? state.settings.electionTimeout : undefined)

/** The newest round that a majority has answered whose logs hold the time that is agreed on. */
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
 * Until when no other node can lead. Minus infinity if that is not known:
 *
 * - before an entry of the leader's own term is committed;
 * - while leadership is handed over, and afterwards until an entry is committed that the successor does not have: until
 *   then its request to stand may still arrive, and succeed;
 * - while the members have not agreed on an election timeout;
 * - after a change of membership, until a majority of the new voters has answered a round.
 */
export const leaseEnd = (state: State<Leader>): number => {
  const { lease, rounds, since } = state.role
  const isVoid = state.transfer !== undefined || state.commit < Math.max(since, lease.index)
  const confirmed = confirmedRound(state)
  if (isVoid || confirmed < lease.sequence) return Number.NEGATIVE_INFINITY
  if (Membership.isSoleVoter(Log.membership(state.log), state.id)) return Number.POSITIVE_INFINITY
  const agreed = promisedTime(state)
  const began = rounds.findLast((round) => round.sequence <= confirmed)?.at
  if (agreed === undefined || began === undefined) return Number.NEGATIVE_INFINITY
  // The leader steps down by its own setting, which may be shorter.
  const promised = Math.min(agreed, state.settings.electionTimeout)
  return began + promised * (1 - state.settings.maxClockDrift / 100)
}
