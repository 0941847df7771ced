/**
 * Determines the outcome of proposals.
 *
 * Only committed entries decide an outcome: an entry truncated locally may survive on another node and commit under a
 * later leader. A proposal is therefore tracked by index and term. It is superseded when an entry from a later term
 * commits at or before its index, because terms never decrease within a log. If a snapshot replaces the entries, the
 * outcome is unknown.
 */
import * as Log from "../../data/Log.ts"
import type { Index, Term } from "../../data/LogPosition.ts"
import { type Next, next } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import { isLeader, type State, type Waiter } from "../../data/State.ts"

/** Reports the proposal outcomes that are now decided. */
export const resolveProposals = (state: State): Next | undefined => {
  const outputs: Array<Output> = []
  const waiters = resolveCommitted(state, outputs)
  if (waiters === state.waiters) return undefined
  const sendsCommitNow = isLeader(state) && isAwaitedElsewhere(state)
  const role = sendsCommitNow ? { ...state.role, newsDeadline: state.now } : state.role
  return [{ ...state, role, waiters }, outputs]
}

/**
 * Whether another node is waiting to apply a newly committed entry. If so, the leader sends the commit index without
 * `commitDelay`.
 */
export const isAwaitedElsewhere = ({ commit, waiters }: State): boolean =>
  waiters.some(({ from, isAwaited }) => isAwaited === true && from <= commit)

/** Whether the entry at `commit` is from a later term than `term`. */
const isLaterCommitted = (log: Log.Log, commit: Index, term: Term): boolean => {
  const committed = Log.termAt(log, commit)
  return typeof committed === "number" && committed > term
}

/** Adds the decided outcomes to `outputs` and returns the proposals that are still pending. */
export const resolveCommitted = (state: State, outputs: Array<Output>): ReadonlyArray<Waiter> => {
  const { commit, log, waiters } = state
  const isOlder = ({ term }: Waiter) => term < state.term && isLaterCommitted(log, commit, term)
  if (!waiters.some((waiter) => waiter.from <= commit || isOlder(waiter))) return waiters
  const open: Array<Waiter> = []
  for (const waiter of waiters) {
    const { batch, from, term, to } = waiter
    if (from > commit) {
      if (isOlder(waiter)) outputs.push({ _tag: "Superseded", batch, from, to })
      else open.push(waiter)
      continue
    }
    const end = Log.termAt(log, from) === term ? Math.min(to, commit, Log.runEnd(log, from)) : from - 1
    if (end >= from) outputs.push({ _tag: "Resolved", batch, from, to: end })
    if (end === to) continue
    // A different term is committed after this run, so the rest of the batch can never commit.
    if (end < commit) outputs.push({ _tag: "Superseded", batch, from: end + 1, to })
    else open.push({ ...waiter, from: end + 1 })
  }
  return open
}

/** Reports pending proposals up to `index` as indeterminate, because a snapshot replaces those entries. */
export const resolveCovered = (state: State, index: Index): Next => {
  const covered = state.waiters.filter((waiter) => waiter.from <= index)
  if (covered.length === 0) return next(state)
  const outputs = covered.map(({ batch, from, to }): Output => ({
    _tag: "Indeterminate",
    batch,
    from,
    to: Math.min(to, index)
  }))
  const waiters = state.waiters
    .filter((waiter) => waiter.to > index)
    .map((waiter) => ({ ...waiter, from: Math.max(waiter.from, index + 1) }))
  return next({ ...state, waiters }, ...outputs)
}
