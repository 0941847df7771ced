/**
 * How old the data of a node may be, for reads that accept stale data.
 *
 * A leader says in each message how far the log is committed. Once a node has applied all of that, its data is as fresh
 * as the moment at which it heard the message. `State.tidings` is the leader's commit index that the node has yet to
 * apply, and when it heard of it; `State.freshAt` is the moment up to which its data is known to be complete.
 */
import * as Log from "../../data/Log.ts"
import type { AppendEntries } from "../../data/Message.ts"
import { type Next, next } from "../../data/Next.ts"
import * as Sizes from "../../data/Sizes.ts"
import { isLeader, type Leader, type LeaderCommit, type State } from "../../data/State.ts"
import * as Heartbeat from "../election/Heartbeat.ts"

/** The leader's commit index after a message. The one before stays until it is applied, or it might never be. */
export const leaderCommitOf = ({ applied, now, tidings }: State, { commit, term }: AppendEntries): LeaderCommit =>
  applied < tidings.commit ? tidings : { term, commit, at: now }

/**
 * The same for the leader itself. When a majority confirms a heartbeat round, the leader knows that no other node had
 * committed anything when that round began.
 */
export const ownCommit = (state: State<Leader>): LeaderCommit => {
  const { applied, commit, role: { rounds }, term, tidings } = state
  if (applied < tidings.commit) return tidings
  const newest = Sizes.newest(rounds)
  const isSameTerm = tidings.term === term
  if (isSameTerm && (newest === undefined || newest.at <= tidings.at)) return tidings
  const confirmed = Heartbeat.confirmedRound(state)
  const at = rounds.findLast((round) => round.sequence <= confirmed)?.at ?? Number.NEGATIVE_INFINITY
  return isSameTerm && at <= tidings.at ? tidings : { term, commit, at }
}

/**
 * Up to when this node has applied everything that was committed. A leader that has committed no entry of its own term
 * does not know yet what is committed, so its commit index does not count.
 */
export const freshUntil = ({ applied, freshAt, log, tidings }: State): number =>
  applied >= tidings.commit && Log.termAt(log, tidings.commit) === tidings.term
    ? Math.max(freshAt, tidings.at)
    : freshAt

/** Brings `tidings` and `freshAt` up to date. */
export const updateFreshness = (state: State): Next | undefined => {
  const freshAt = freshUntil(state)
  const tidings = isLeader(state) ? ownCommit(state) : state.tidings
  return freshAt === state.freshAt && tidings === state.tidings ? undefined : next({ ...state, freshAt, tidings })
}

/**
 * How old the data of this node may be, in milliseconds; infinity if no leader has told it yet what is committed. The
 * delay of the message comes on top, and one election timeout: a deposed leader may not know of it for that long.
 */
export const age = (state: State): number => state.now - (updateFreshness(state)?.[0] ?? state).freshAt
