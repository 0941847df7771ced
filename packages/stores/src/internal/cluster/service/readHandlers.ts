/** Query handlers for undelivered messages and for replies. */
import * as SortedMap from "effect-raft/SortedMap"
import { deliveryQueueOf, isDeliverable, type Waiting } from "./deliveryQueue.ts"
import { find } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"

/**
 * The approximate size limit of a response, in characters. The first item may exceed the limit. A character can take
 * six bytes in JSON, and a transport message is limited to 16 MiB.
 */
const maxCharacters = 1024 * 1024

/** Counts items until the response is full. Always counts the first item, however large it is. */
const countFitting = <A>(items: ReadonlyArray<A>, sizeOf: (item: A) => number): number => {
  let size = 0
  const end = items.findIndex((item, index) => {
    size += sizeOf(item)
    return index > 0 && size > maxCharacters
  })
  return end < 0 ? items.length : end
}

export interface StoredMessage {
  readonly place: number
  readonly text: string
  readonly last: string | null
}

const sizeOf = (stored: StoredMessage | null): number =>
  stored === null ? 4 : stored.text.length + (stored.last?.length ?? 0)

export const lastReplyOf = ({ replies }: Request): string | null => replies.at(-1)?.text ?? null

/** Returns the request itself, or one of its interrupts or acknowledgements. */
const storedMessageOf = (request: Request, note: string | undefined): StoredMessage | null => {
  const { place, text } = request
  if (note === undefined) return { place, text, last: lastReplyOf(request) }
  const found = request.notes.find(({ id }) => id === note)
  return found === undefined ? null : { place: found.place, text: found.text, last: null }
}

type Addresses = NonNullable<Payload<"Unread">["addresses"]>

/**
 * Creates a predicate for whether a request is addressed to one of these entities. It uses a map, because a busy runner
 * passes 10,000 addresses.
 */
const isAmong = (addresses: Addresses | null): (request: Request) => boolean => {
  if (addresses === null) return () => true
  const byEntity = Map.groupBy(addresses, ({ entity }) => entity)
  return ({ entity, shard, type }) =>
    byEntity.get(entity)?.some((address) => address.type === type && address.shard === shard) === true
}

interface Search extends Omit<Payload<"Unread">, "claimed"> {
  readonly isClaimed: (message: Waiting) => boolean
}

/** The undelivered messages in these shards that are due, oldest first. */
export const search = (state: MailboxesState, { addresses, isClaimed, limit, now, shards }: Search) => {
  const { delayed, ready } = deliveryQueueOf(state)
  const all = new Set(shards)
  const isWanted = isAmong(addresses)
  const maxCount = limit ?? Number.POSITIVE_INFINITY
  const found: Array<Waiting> = []
  const take = (message: Waiting, limit: number): boolean => {
    if (found.length >= limit) return false
    const { request } = message
    if (!isClaimed(message) && all.has(request.shard) && isWanted(request)) found.push(message)
    return true
  }
  for (const message of ready.values()) if (!take(message, maxCount)) break
  const count = found.length
  for (const [[deliverAt], message] of delayed) if (deliverAt > now || !take(message, count + maxCount)) break
  return found.sort((one, other) => one.place - other.place).slice(0, maxCount).flatMap((message) => {
    const stored = storedMessageOf(message.request, message.note)
    return stored === null ? [] : [{ ...message, stored }]
  })
}

export const countFittingMessages = (found: ReturnType<typeof search>): number =>
  countFitting(found, ({ stored }) => sizeOf(stored))

export const unread = (state: MailboxesState, { claimed, ...request }: Payload<"Unread">) => {
  const found = search(state, { ...request, isClaimed: ({ place }) => claimed.has(place) })
  const count = countFittingMessages(found)
  return {
    letters: found.slice(0, count).map(({ stored }) => stored),
    rest: found.slice(count).map(({ id, note = null }) => [id, note] as const)
  }
}

export const letters = (
  state: MailboxesState,
  { names, now }: Payload<"Letters">
): ReadonlyArray<StoredMessage | null> => {
  const found = names.map(([id, note]) => {
    const request = find(state, id)
    const isWaiting = request !== undefined && isDeliverable(request) && request.deliverAt <= now
    return isWaiting ? storedMessageOf(request, note ?? undefined) : null
  })
  return found.slice(0, countFitting(found, sizeOf))
}

const isUndelivered = ({ isAcked, sequence }: Request["replies"][number]) => sequence === null || !isAcked

export const answers = (state: MailboxesState, { ids, isAll, skip }: Payload<"Answers">) => {
  const texts: Array<string> = []
  let size = 0
  for (const [done, id] of ids.entries()) {
    for (const [index, reply] of (find(state, id)?.replies ?? []).entries()) {
      if ((done === 0 && index < skip) || !(isAll || isUndelivered(reply))) continue
      size += reply.text.length
      if (texts.length > 0 && size > maxCharacters) return { texts, done, skip: index }
      texts.push(reply.text)
    }
  }
  return { texts, done: ids.length, skip: 0 }
}

export const requests = (state: MailboxesState, { after, entity, tag, type }: Payload<"Requests">) => {
  const texts: Array<string> = []
  let size = 0
  let last = after
  const range = { from: [entity, type, after], to: [entity, `${type}\u0000`] }
  for (const [[, , id]] of SortedMap.range(state.entities, range)) {
    const request = id === after ? undefined : find(state, id)
    if (request?.tag !== tag) continue
    size += request.text.length
    if (texts.length > 0 && size > maxCharacters) return { texts, last }
    texts.push(request.text)
    last = id
  }
  return { texts, last: null }
}
