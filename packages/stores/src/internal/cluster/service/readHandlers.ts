/** Finds what runners and callers ask for: the messages that wait, and the replies. */
import * as SortedMap from "effect-raft/SortedMap"
import { isDeliverable, lineOf, type Waiting } from "./deliveryQueue.ts"
import { find } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"

/**
 * About how many characters an answer has at most, unless its first text alone has more. In JSON a character may take
 * six bytes, and a message of a transport has 16 MiB.
 */
const mostCharacters = 1024 * 1024

/** Returns how many of the first items fit into one answer: at least one, if there is any. */
const fitting = <A>(items: ReadonlyArray<A>, sizeOf: (item: A) => number): number => {
  let size = 0
  const end = items.findIndex((item, place) => {
    size += sizeOf(item)
    return place > 0 && size > mostCharacters
  })
  return end < 0 ? items.length : end
}

export interface Letter {
  readonly place: number
  readonly text: string
  readonly last: string | null
}

const sizeOf = (letter: Letter | null): number => letter === null ? 4 : letter.text.length + (letter.last?.length ?? 0)

export const lastOf = ({ replies }: Request): string | null => replies.at(-1)?.text ?? null

/** Returns the request itself, or an interrupt or acknowledgement that belongs to it. */
const letterOf = (request: Request, note: string | undefined): Letter | null => {
  const { place, text } = request
  if (note === undefined) return { place, text, last: lastOf(request) }
  const found = request.notes.find(({ id }) => id === note)
  return found === undefined ? null : { place: found.place, text: found.text, last: null }
}

type Addresses = NonNullable<Payload<"Unread">["addresses"]>

/** Makes the test whether a request is to one of these entities. A busy runner names ten thousand of them. */
const isAmong = (addresses: Addresses | null): (request: Request) => boolean => {
  if (addresses === null) return () => true
  const byEntity = new Map<string, Array<Addresses[number]>>()
  for (const address of addresses) {
    const others = byEntity.get(address.entity)
    if (others === undefined) byEntity.set(address.entity, [address])
    else others.push(address)
  }
  return ({ entity, shard, type }) =>
    byEntity.get(entity)?.some((address) => address.type === type && address.shard === shard) === true
}

interface Search extends Omit<Payload<"Unread">, "claimed"> {
  readonly isClaimed: (message: Waiting) => boolean
}

/** The messages that wait in these shards and are due, those first that were stored first. */
const search = (state: MailboxesState, { addresses, isClaimed, limit, now, shards }: Search) => {
  const { delayed, ready } = lineOf(state)
  const [all, isWanted, most] = [new Set(shards), isAmong(addresses), limit ?? Number.POSITIVE_INFINITY]
  const found: Array<Waiting> = []
  const take = (message: Waiting, limit: number): boolean => {
    if (found.length >= limit) return false
    const { request } = message
    if (!isClaimed(message) && all.has(request.shard) && isWanted(request)) found.push(message)
    return true
  }
  for (const message of ready.values()) if (!take(message, most)) break
  const count = found.length
  for (const [[deliverAt], message] of delayed) if (deliverAt > now || !take(message, count + most)) break
  return found.sort((one, other) => one.place - other.place).slice(0, most).flatMap((message) => {
    const letter = letterOf(message.request, message.note)
    return letter === null ? [] : [{ ...message, letter }]
  })
}

const fittingLetters = (found: ReturnType<typeof search>): number => fitting(found, ({ letter }) => sizeOf(letter))

export const unread = (state: MailboxesState, { claimed, ...request }: Payload<"Unread">) => {
  const found = search(state, { ...request, isClaimed: ({ place }) => claimed.has(place) })
  const count = fittingLetters(found)
  return {
    letters: found.slice(0, count).map(({ letter }) => letter),
    rest: found.slice(count).map(({ id, note = null }) => [id, note] as const)
  }
}

export const letters = (state: MailboxesState, { names, now }: Payload<"Letters">): ReadonlyArray<Letter | null> => {
  const found = names.map(([id, note]) => {
    const request = find(state, id)
    const isWaiting = request !== undefined && isDeliverable(request) && request.deliverAt <= now
    return isWaiting ? letterOf(request, note ?? undefined) : null
  })
  return found.slice(0, fitting(found, sizeOf))
}

const isAnswer = ({ isAcked, sequence }: Request["replies"][number]) => sequence === null || !isAcked

export const answers = (state: MailboxesState, { ids, isAll, skip }: Payload<"Answers">) => {
  const texts: Array<string> = []
  let size = 0
  for (const [done, id] of ids.entries()) {
    for (const [place, reply] of (find(state, id)?.replies ?? []).entries()) {
      if ((done === 0 && place < skip) || !(isAll || isAnswer(reply))) continue
      size += reply.text.length
      if (texts.length > 0 && size > mostCharacters) return { texts, done, skip: place }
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
    if (texts.length > 0 && size > mostCharacters) return { texts, last }
    texts.push(request.text)
    last = id
  }
  return { texts, last: null }
}

/** What programs of earlier releases ask. They name all messages by their ids, and come again for the rest. */
export const waiting = (state: MailboxesState, { claimed, ...request }: Payload<"Waiting">): ReadonlyArray<Letter> => {
  const found = search(state, { ...request, isClaimed: ({ id, note = id }) => claimed.has(note) })
  return found.slice(0, fittingLetters(found)).map(({ letter }) => letter)
}

export const waitingById = (state: MailboxesState, { ids, now }: Payload<"WaitingById">): ReadonlyArray<Letter> =>
  letters(state, { names: ids.map((id) => [id, null]), now }).filter((letter) => letter !== null)

export const replies = (state: MailboxesState, request: Payload<"Replies">): ReadonlyArray<string> =>
  answers(state, { ...request, skip: 0 }).texts

export const byAddress = (state: MailboxesState, request: Payload<"ByAddress">): ReadonlyArray<string> =>
  requests(state, { ...request, after: "" }).texts
