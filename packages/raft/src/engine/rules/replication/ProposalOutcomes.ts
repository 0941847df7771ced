/**
 * What became of proposals.
 *
 * Only committed entries decide. An entry that was truncated here may still be held by another node, and be committed
 * under a later leader. So a proposal waits by its index and term. It is superseded when an entry of a later term is
 * committed at its index or before it: a log that holds this entry never holds an older term behind it. If a snapshot
 * has taken the place of the entries, the outcome can no longer be known.
 */
import * as Log from "../../data/Log.ts"
import type { Index, Term } from "../../data/LogPosition.ts"
import { type Next, next } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import { isLeader, type State, type Waiter } from "../../data/State.ts"

/** Tells callers what became of their proposals, as far as that is decided. */
export const resolveProposals = (state: State): Next | undefined => {
  const outputs: Array<Output> = []
  const waiters = resolveCommitted(state, outputs)
  if (waiters === state.waiters) return undefined
  const isNews = isLeader(state) && isAwaitedElsewhere(state)
  const role = isNews ? { ...state.role, newsDeadline: state.now } : state.role
  return [{ ...state, role, waiters }, outputs]
}

/**
 * Whether another node waits for an entry that is committed now. It applies the entry itself, so the leader tells it
 * the commit index without the usual delay.
 */
export const isAwaitedElsewhere = ({ commit, waiters }: State): boolean =>
  waiters.some(({ from, isAwaited }) => isAwaited === true && from <= commit)

/** Whether the entry at `commit` is of a later term than `term`. */
export const isLaterCommitted = (log: Log.Log, commit: Index, term: Term): boolean => {
  const committed = Log.termAt(log, commit)
  return typeof committed === "number" && committed > term
}

/** Adds to `outputs` the outcomes that are decided by now. Returns the proposals that still wait. */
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
    // Another term is committed after the end of the run, so the rest of this batch never will be.
    if (end < commit) outputs.push({ _tag: "Superseded", batch, from: end + 1, to })
    else open.push({ ...waiter, from: end + 1 })
  }
  return open
}

/** A snapshot takes the place of all entries up to `index`. The outcome of proposals there can no longer be known. */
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
