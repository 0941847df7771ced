/** Advances the commit index and dispatches committed entries to the state machine (§3.5, §3.6.2). */
import type { Index } from "../../data/LogPosition.ts"
import { type Next, next } from "../../data/Next.ts"
import * as Quorum from "../../data/Quorum.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"

/**
 * Advances the leader's commit index. An entry from the leader's own term commits, with all earlier entries, once it is
 * durable on a quorum. Entries from older terms are never committed by counting replicas, because a later leader could
 * still replace them (§3.6.2, figure 3.7). Like any member, the leader counts toward the quorum only once its copy is
 * durable.
 *
 * @stability experimental
 */
export const advanceCommit = (state: State): Next | undefined => {
  if (!isLeader(state)) return undefined
  const commit = committedByMajority(state)
  return commit === state.commit ? undefined : next({ ...state, commit })
}

/** The leader's commit index according to the members' match indexes. */
export const committedByMajority = (state: State<Leader>): Index => {
  const { commit, durability: { durable }, role: { progress, since } } = state
  // Common case: no member has uncommitted entries, so there is nothing to count.
  const hasUncommitted = durable > commit || progress.some(({ match }) => match > commit)
  if (!hasUncommitted) return commit
  const held = Quorum.reachedByOthers(state, durable, (progress) => progress?.match ?? 0)
  return held > commit && held >= since ? held : commit
}

/** A follower's commit index: the leader's, capped at the last known matching entry. It never decreases. */
export const committedByLeader = (state: State, commit: Index, agreed: Index): Index =>
  Math.max(state.commit, Math.min(commit, agreed))

/** Adopts the leader's commit index, capped at the last known matching entry. */
export const learnCommit = (state: State, commit: Index, agreed: Index): State => {
  const after = committedByLeader(state, commit, agreed)
  return after === state.commit ? state : { ...state, commit: after }
}

/**
 * Dispatches committed entries to the state machine. They need not be durable locally: a quorum has them, and a crash
 * also resets the state machine.
 */
export const dispatchCommitted = (state: State): Next | undefined => {
  const to = dispatchableUpTo(state)
  return to === state.handed ? undefined : next({ ...state, handed: to }, { _tag: "Apply", from: state.handed + 1, to })
}

/**
 * The last index that may be dispatched now. At most `maxEntriesApplying` entries are unapplied, and dispatch stops at
 * each multiple of `snapshotEntries`, where a snapshot may be due.
 */
export const dispatchableUpTo = (
  { applied, commit, handed, settings: { maxEntriesApplying, snapshotEntries } }: State
): Index => {
  if (commit === handed) return handed
  const limit = applied + maxEntriesApplying
  const stop = (Math.floor(handed / snapshotEntries) + 1) * snapshotEntries
  return Math.max(handed, Math.min(commit, limit, stop))
}
