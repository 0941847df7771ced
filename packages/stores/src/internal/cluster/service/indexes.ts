/** Changes requests, and keeps the indexes as they follow from the requests. */
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Deduplication from "../../deduplication.ts"
import { nameOf } from "../../digest.ts"
import { follow, isDeliverable } from "./deliveryQueue.ts"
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

/** Takes the old keys out of an index, and puts the new ones in. */
const reindex = <K extends SortedMap.Key & ReadonlyArray<unknown>, V>(
  index: SortedMap.SortedMap<K, V>,
  before: ReadonlyArray<K>,
  after: ReadonlyArray<K>,
  value: V
): SortedMap.SortedMap<K, V> => {
  // Quicker: the same keys need not go out and in again.
  const isIn = (keys: ReadonlyArray<K>, key: K) => keys.some((other) => other.every((part, at) => part === key[at]))
  let next = index
  for (const key of before) if (!isIn(after, key)) next = SortedMap.remove(next, key)
  for (const key of after) if (!isIn(before, key)) next = SortedMap.set(next, key, value)
  return next
}

/**
 * By this index, members of earlier releases find what waits. Those of this release have a line of their own: see
 * `deliveryQueue.ts`. A state with spent names is none that an earlier release can read, so it does without the index.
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

/** A request keeps its key as long as it is there. */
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

/** Replaces a request, or removes it. */
export const file = (state: MailboxesState, id: string, after: Request | undefined): MailboxesState => {
  const before = find(state, id)
  const requests = after === undefined ? HashMap.remove(state.requests, id) : HashMap.set(state.requests, id, after)
  follow(state.requests, requests, id, before, after)
  const isDeleted = before !== undefined && after === undefined
  return {
    ...isDeleted ? Deduplication.add(state, nameOf({ id, text: before.text })) : state,
    requests,
    keys: keysWith(state, id, before, after),
    entities: reindex(state.entities, entityOf(id, before), entityOf(id, after), null),
    waiting: waitingWith(state, id, before, after),
    finished: reindex(state.finished, finishedOf(id, before), finishedOf(id, after), null),
    kept: reindex(state.kept, keptOf(id, before), keptOf(id, after), null)
  }
}

/** The ids of the requests to an entity. With `isPrefix`, those of all types that begin with `type`. */
export const idsOf = (
  { entities }: MailboxesState,
  entity: string,
  type: string,
  isPrefix = false
): ReadonlyArray<string> => {
  // The first text behind all that begin with `type`, or the one right behind `type` itself.
  const end = isPrefix ? `${type}\uffff` : `${type}\u0000`
  return Array.from(SortedMap.range(entities, { from: [entity, type], to: [entity, end] }), ([[, , id]]) => id)
}
