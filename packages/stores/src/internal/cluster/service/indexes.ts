/** Updates requests and maintains the indexes derived from them. */
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Deduplication from "../../deduplication.ts"
import { deduplicationIdOf } from "../../digest.ts"
import { isDeliverable, updateDeliveryQueue } from "./deliveryQueue.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"

export const find = ({ requests }: Pick<MailboxesState, "requests">, id: string): Request | undefined =>
  Option.getOrUndefined(HashMap.get(requests, id))

export const exitOf = ({ replies }: Request): Request["replies"][number] | undefined =>
  replies.find(({ sequence }) => sequence === null)

type Waiting = readonly [shard: string, deliverAt: number, id: string]

const waitingOf = (id: string, request: Request | undefined): ReadonlyArray<Waiting> =>
  request === undefined || !isDeliverable(request) ? [] : [
    [request.shard, request.deliverAt, id],
    ...request.notes.map((note): Waiting => [request.shard, 0, note.id])
  ]

const finishedOf = (id: string, request: Request | undefined): ReadonlyArray<readonly [string, number, string]> => {
  const exit = request && exitOf(request)
  return request === undefined || exit === undefined ? [] : [[request.type, exit.at, id]]
}

const keptOf = (id: string, request: Request | undefined): ReadonlyArray<readonly [number, string]> =>
  request === undefined || (request.keepUntil ?? 0) === 0 ? [] : [[request.keepUntil ?? 0, id]]

const entityOf = (id: string, request: Request | undefined): ReadonlyArray<readonly [string, string, string]> =>
  request === undefined ? [] : [[request.entity, request.type, id]]

/** Replaces the old keys in an index with the new ones. */
const reindex = <K extends SortedMap.Key & ReadonlyArray<unknown>, V>(
  index: SortedMap.SortedMap<K, V>,
  before: ReadonlyArray<K>,
  after: ReadonlyArray<K>,
  value: V
): SortedMap.SortedMap<K, V> => {
  // Optimization: unchanged keys are not removed and reinserted.
  const isIn = (keys: ReadonlyArray<K>, key: K) => keys.some((other) => other.every((part, at) => part === key[at]))
  let next = index
  for (const key of before) if (!isIn(after, key)) next = SortedMap.remove(next, key)
  for (const key of after) if (!isIn(before, key)) next = SortedMap.set(next, key, value)
  return next
}

/**
 * Maintains the `waiting` index, which nothing reads, because `deliveryQueue.ts` has replaced it. The index is part of
 * the state's hash, so a replay must still build it. Once the state has deduplication IDs (`spent`), the index stays
 * empty.
 */
const waitingWith = (
  { spent, waiting }: MailboxesState,
  id: string,
  before: Request | undefined,
  after: Request | undefined
): MailboxesState["waiting"] => {
  if (spent === undefined) return reindex(waiting, waitingOf(id, before), waitingOf(id, after), id)
  return SortedMap.size(waiting) === 0 ? waiting : SortedMap.empty()
}

/** Maintains the primary key index. A request keeps its key until it is deleted. */
const keysWith = (
  { keys }: MailboxesState,
  id: string,
  before: Request | undefined,
  after: Request | undefined
): MailboxesState["keys"] => {
  const key = (after ?? before)?.key ?? null
  if (key === null || (before !== undefined && after !== undefined)) return keys
  return after === undefined ? HashMap.remove(keys, key) : HashMap.set(keys, key, id)
}

/** Drops the recorded parents of a deleted request. */
const withoutParents = (state: MailboxesState, id: string): MailboxesState => {
  if (state.family === undefined) return state
  let { parents } = state.family
  for (const [key] of SortedMap.range(parents, { from: [id], to: [`${id}\u0000`] })) {
    parents = SortedMap.remove(parents, key)
  }
  return parents === state.family.parents ? state : { ...state, family: { ...state.family, parents } }
}

/** Inserts or replaces a request, or deletes it if `after` is undefined. */
export const putRequest = (state: MailboxesState, id: string, after: Request | undefined): MailboxesState => {
  const before = find(state, id)
  const requests = after === undefined ? HashMap.remove(state.requests, id) : HashMap.set(state.requests, id, after)
  updateDeliveryQueue(state.requests, requests, id, before, after)
  const isDeleted = before !== undefined && after === undefined
  return {
    ...isDeleted ? Deduplication.add(withoutParents(state, id), deduplicationIdOf({ id, text: before.text })) : state,
    requests,
    keys: keysWith(state, id, before, after),
    entities: reindex(state.entities, entityOf(id, before), entityOf(id, after), null),
    waiting: waitingWith(state, id, before, after),
    finished: reindex(state.finished, finishedOf(id, before), finishedOf(id, after), null),
    kept: reindex(state.kept, keptOf(id, before), keptOf(id, after), null)
  }
}

/** The IDs of the requests to an entity. With `isPrefix`, matches every type that starts with `type`. */
export const idsOf = (
  { entities }: MailboxesState,
  entity: string,
  type: string,
  isPrefix = false
): ReadonlyArray<string> => {
  // The exclusive upper bound: just past all strings with the prefix `type`, or just past `type` itself.
  const end = isPrefix ? `${type}\uffff` : `${type}\u0000`
  return Array.from(SortedMap.range(entities, { from: [entity, type], to: [entity, end] }), ([[, , id]]) => id)
}
