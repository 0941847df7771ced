/**
 * The staleness bound for stale reads.
 *
 * Every message from the leader carries its commit index. Once a node has applied up to that index, its data is current
 * as of the time it received the message. `State.tidings` holds the last known leader commit index and when it was
 * received. `State.freshAt` is the time up to which the node's data is known to be complete.
 */
import * as Log from "../../data/Log.ts"
import type { AppendEntries } from "../../data/Message.ts"
import { type Next, next } from "../../data/Next.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type Leader, type LeaderCommit, type State } from "../../data/State.ts"
import * as Heartbeat from "../election/Heartbeat.ts"
import * as CommitNotice from "../replication/CommitNotice.ts"

/**
 * The new `State.tidings` after a message from the leader. The node keeps the old commit index until it has applied
 * that entry. If every message moved the target, a busy node might never reach it.
 */
export const leaderCommitOf = ({ applied, now, tidings }: State, { commit, term }: AppendEntries): LeaderCommit =>
  applied < tidings.commit ? tidings : { term, commit, at: now }

/**
 * The equivalent of `leaderCommitOf` on the leader. A round acknowledged by a quorum proves that no other leader had
 * committed anything when that round started. A follower may have committed a vouched entry before that.
 */
export const ownCommit = (state: State<Leader>): LeaderCommit => {
  const { applied, commit, role: { rounds }, term, tidings } = state
  if (applied < tidings.commit) return tidings
  const newest = Sizes.newest(rounds)
  const isSameTerm = tidings.term === term
  if (isSameTerm && (newest === undefined || newest.at <= tidings.at)) return tidings
  const confirmed = Heartbeat.confirmedRound(state)
  const confirmedAt = rounds.findLast((round) => round.sequence <= confirmed)?.at ?? Number.NEGATIVE_INFINITY
  const at = Math.min(confirmedAt, CommitNotice.completeUntil(state))
  return isSameTerm && at <= tidings.at ? tidings : { term, commit, at }
}

/**
 * The time up to which this node has applied everything committed. The commit index of a new leader may be stale, so it
 * is ignored until that leader commits an entry from its own term.
 */
export const freshUntil = ({ applied, freshAt, log, tidings }: State): number =>
  applied >= tidings.commit && Log.termAt(log, tidings.commit) === tidings.term
    ? Math.max(freshAt, tidings.at)
    : freshAt

export const updateFreshness = (state: State): Next | undefined => {
  const freshAt = freshUntil(state)
  const tidings = isLeader(state) ? ownCommit(state) : state.tidings
  return freshAt === state.freshAt && tidings === state.tidings ? undefined : next({ ...state, freshAt, tidings })
}

/**
 * The staleness bound of this node's data in milliseconds, or infinity until a leader has reported its commit index.
 * The bound excludes message latency. It also excludes the time that a deposed leader keeps acting as leader, up to one
 * election timeout.
 */
export const age = (state: State): number => state.now - (updateFreshness(state)?.[0] ?? state).freshAt
