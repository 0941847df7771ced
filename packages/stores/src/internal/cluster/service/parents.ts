/**
 * The parents of child workflows. A parent that resumes or is retried executes its children again, and needs their
 * results. From feature level 5, a child is therefore kept as long as any of its parents.
 */
import * as SortedMap from "effect-raft/SortedMap"
import { find, idsOf } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { type Execution, isRun, parentOf } from "./workflows.ts"

/** The range of the delay until a sweep looks at an unfinished parent again, in milliseconds. */
const minDelay = 1000
const maxDelay = 24 * 60 * 60 * 1000

/** The maximum number of workflows that the search for a cycle visits. */
const maxAncestors = 100

export const enable = (state: MailboxesState): MailboxesState =>
  state.family === undefined ? { ...state, family: { parents: SortedMap.empty(), retention: maxDelay } } : state

export const withRetention = (state: MailboxesState, retention: number): MailboxesState =>
  state.family === undefined || state.family.retention === retention
    ? state
    : { ...state, family: { ...state.family, retention } }

const isSame = (one: Execution, other: Execution | undefined): boolean =>
  one.type === other?.type && one.entity === other.entity

/** Whether `record` has something to add to the run `id`. */
export const isMissing = (state: MailboxesState, { entity, id, type }: Payload<"LacksParent">): boolean => {
  const run = find(state, id)
  if (state.family === undefined || run === undefined || isSame({ type, entity }, parentOf(run))) return false
  return !SortedMap.has(state.family.parents, [id, type, entity])
}

/** Records the sender of a duplicate of the run `id`. Effect stores nothing if that run has already finished. */
export const record = (state: MailboxesState, id: string, duplicate: Pick<Request, "tag" | "text" | "type">) => {
  const { family } = state
  const parent = family !== undefined && isRun(duplicate) ? parentOf(duplicate) : undefined
  if (family === undefined || parent === undefined || !isMissing(state, { id, ...parent })) return state
  const parents = SortedMap.set(family.parents, [id, parent.type, parent.entity], null)
  return { ...state, family: { ...family, parents } }
}

const runOf = (state: MailboxesState, { entity, type }: Execution): Request | undefined => {
  for (const [[, , id]] of SortedMap.range(state.entities, { from: [entity, type], to: [entity, `${type}\u0000`] })) {
    const request = find(state, id)
    if (request !== undefined && isRun(request)) return request
  }
  return undefined
}

/** The runs of a workflow's parents that are still stored. A parent may appear twice. */
export function* of(state: MailboxesState, child: Execution): Generator<Request, void> {
  if (state.family === undefined) return
  for (const id of idsOf(state, child.entity, child.type)) {
    const request = find(state, id)
    const named = request && parentOf(request)
    const run = named && !isSame(child, named) ? runOf(state, named) : undefined
    if (run !== undefined) yield run
    for (const [[, type, entity]] of SortedMap.range(state.family.parents, { from: [id], to: [`${id}\u0000`] })) {
      const other = isSame(child, { type, entity }) ? undefined : runOf(state, { type, entity })
      if (other !== undefined) yield other
    }
  }
}

const descendsFrom = (state: MailboxesState, run: Request, ancestor: Execution): boolean => {
  const found = new Set([run])
  for (const each of found) {
    for (const parent of of(state, each)) {
      if (isSame(ancestor, parent)) return true
      if (found.add(parent).size > maxAncestors) return false
    }
  }
  return false
}

/** The earliest time at which the first parent that needs this workflow can be gone. Undefined if there is none. */
export const neededUntil = (state: MailboxesState, child: Execution, now: number): number | undefined => {
  for (const parent of of(state, child)) {
    // Finished workflows that have executed each other must not keep each other forever.
    if (parent.keepUntil !== null && descendsFrom(state, parent, child)) continue
    if (parent.keepUntil !== null && parent.keepUntil > 0) {
      return Math.min(Math.max(parent.keepUntil, now) + 1, now + maxDelay)
    }
    return now + Math.max(minDelay, Math.min(state.family?.retention ?? maxDelay, maxDelay))
  }
  return undefined
}
