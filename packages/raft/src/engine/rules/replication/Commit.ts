/**
 * Which entries are committed, and dispatching them to the state machine (§3.5, §3.6.2).
 */
import type { Index } from "../../data/LogPosition.ts"
import { type Next, next } from "../../data/Next.ts"
import * as Quorum from "../../data/Quorum.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"

/**
 * An entry of the leader's own term is committed once it is on the disks of a majority, and with it all entries before
 * it. Entries of older terms are never committed by counting: a majority may hold one, and a later leader may still
 * replace it (§3.6.2, figure 3.7). The leader counts itself like any other member, by what is on its disk.
 */
export const advanceCommit = (state: State): Next | undefined => {
  if (!isLeader(state)) return undefined
  const commit = committedByMajority(state)
  return commit === state.commit ? undefined : next({ ...state, commit })
}

/** The commit index that follows from what the members hold. */
export const committedByMajority = (state: State<Leader>): Index => {
  const { commit, durability: { durable }, role: { progress, since } } = state
  // Mostly no member holds more than is committed, and there is nothing to count.
  const isMore = durable > commit || progress.some(({ match }) => match > commit)
  if (!isMore) return commit
  const held = Quorum.reachedByOthers(state, durable, (progress) => progress?.match ?? 0)
  return held > commit && held >= since ? held : commit
}

/** The commit index of a follower: the leader's, as far as their logs are known to agree. It never falls. */
export const committedByLeader = (state: State, commit: Index, agreed: Index): Index =>
  Math.max(state.commit, Math.min(commit, agreed))

/** Takes over the leader's commit index, as far as the logs agree. */
export const learnCommit = (state: State, commit: Index, agreed: Index): State => {
  const after = committedByLeader(state, commit, agreed)
  return after === state.commit ? state : { ...state, commit: after }
}

/**
 * Dispatches committed entries to the state machine. They need not be on this node's own disk: a majority has them, and
 * after a crash the state machine starts anew as well.
 */
export const dispatchCommitted = (state: State): Next | undefined => {
  const to = dispatchableUpTo(state)
  return to === state.handed ? undefined : next({ ...state, handed: to }, { _tag: "Apply", from: state.handed + 1, to })
}

/**
 * The last entry that may be dispatched now. At most `maxEntriesApplying` entries wait in the state machine, and
 * dispatching stops at each multiple of `snapshotEntries`, where a snapshot may be due.
 */
export const dispatchableUpTo = (
  { applied, commit, handed, settings: { maxEntriesApplying, snapshotEntries } }: State
): Index => {
  if (commit === handed) return handed
  const room = applied + maxEntriesApplying
  const stop = (Math.floor(handed / snapshotEntries) + 1) * snapshotEntries
  return Math.max(handed, Math.min(commit, room, stop))
}
