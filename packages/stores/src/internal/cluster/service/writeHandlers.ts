/** Stores messages and replies. */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Deduplication from "../../deduplication.ts"
import { nameOf } from "../../digest.ts"
import { file, find, idsOf } from "./indexes.ts"
import { AlreadyAnswered, Full, IdTaken, LockLost, type Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { lastOf } from "./readHandlers.ts"
import { keepUntil } from "./retention.ts"
import { ownerOf } from "./runnerHandlers.ts"

/** Finds the request that has a key, and its last reply. */
export const byKey = ({ keys, requests }: MailboxesState, key: string) =>
  Option.getOrNull(Option.flatMap(
    HashMap.get(keys, key),
    (original) => Option.map(HashMap.get(requests, original), (request) => ({ original, last: lastOf(request) }))
  ))

/**
 * Returns the place of a new message, and the state in which it is taken. It is the index of the command, unless
 * messages that came together have that place.
 */
const takePlace = (state: MailboxesState, index: number): readonly [MailboxesState, number] => {
  if (state.placed === undefined) return [state, index]
  const place = Math.max(index, state.placed + 1)
  return [{ ...state, placed: place }, place]
}

type Saved = readonly [MailboxesState, ReturnType<typeof byKey>] | Result.Result<never, Full | IdTaken>

export const save = (state: MailboxesState, { id, limit, ...request }: Payload<"Save">, index: number): Saved => {
  const known = find(state, id)
  // The same request comes twice when its sender has had no answer.
  if (known?.text === request.text) return [state, null]
  const saved = request.key === null ? null : byKey(state, request.key)
  if (saved !== null) return [state, saved]
  // It was stored, and deleted before its sender came again.
  if (Deduplication.has(state, nameOf({ id, text: request.text }))) return [state, { original: id, last: null }]
  if (known !== undefined) return Result.fail(new IdTaken({ id }))
  if (limit !== null && HashMap.size(state.requests) >= limit) return Result.fail(new Full({ limit }))
  const [next, place] = takePlace(state, index)
  return [file(next, id, { ...request, place, replies: [], notes: [], keepUntil: null }), null]
}

export const saveAll = (state: MailboxesState, requests: Payload<"SaveAll">["requests"], index: number) => {
  let next: MailboxesState = { placed: index - 1, ...state }
  const answers = requests.map((request) => {
    const saved = save(next, request, index)
    if (Result.isResult(saved)) return Result.merge(saved)
    next = saved[0]
    return saved[1]
  })
  return [next, answers] as const
}

interface Sent {
  readonly id: string
  readonly text: string
}

/** Whether this has come for the last run of a request already. Its sender has had no answer. */
const isEarlier = ({ earlier }: Request, sent: Sent): boolean => earlier?.includes(nameOf(sent)) === true

/** An acknowledgement takes the place of the one before. */
export const note = (
  state: MailboxesState,
  { id, isOnce, reply, request: to, text }: Payload<"Note">,
  index: number
) => {
  const request = find(state, to)
  const known = request?.notes.find((other) => other.id === id)
  if (request === undefined || known?.text === text || isEarlier(request, { id, text })) {
    return [state, undefined] as const
  }
  const isAcked = request.replies.some((each) => each.id === reply && each.isAcked)
  if (isOnce === true && isAcked) return [state, undefined] as const
  if (known !== undefined) return Result.fail(new IdTaken({ id }))
  const isInterrupt = reply === null
  const notes = request.notes.filter((other) => isInterrupt || other.isInterrupt)
  const [next, place] = takePlace(state, index)
  const noted = file(next, to, {
    ...request,
    notes: [...notes, { id, text, place, isInterrupt, isAnswered: false }],
    replies: request.replies.map((each) => each.id === reply ? { ...each, isAcked: true } : each)
  })
  return [noted, undefined] as const
}

type NewReply = Payload<"Reply">["replies"][number]

const answer = (request: Request, { at, id, isFinal, sequence, text }: NewReply, forgetAt: number): Request => {
  const replies = [...request.replies, { id, text, sequence, at, isAcked: false }]
  if (sequence !== null) return { ...request, replies }
  const notes = request.notes.map((each) => ({ ...each, isAnswered: true }))
  return { ...request, replies, notes, keepUntil: keepUntil(request, isFinal, forgetAt) }
}

/** Stores all replies or none. What was deleted meanwhile needs no reply. */
export const reply = (state: MailboxesState, { replies, retention, runner }: Payload<"Reply">, now: number) => {
  let next = state
  let refused: string | undefined
  for (const each of replies) {
    const request = find(next, each.request)
    const known = request?.replies.find(({ id }) => id === each.id)
    // The same reply comes twice when its runner has had no answer.
    if (request === undefined || known?.text === each.text || isEarlier(request, each)) continue
    if (known !== undefined) {
      refused = each.request
      continue
    }
    const owner = ownerOf(state, request.shard, now)
    if (runner !== null && owner !== runner) return Result.fail(new LockLost({ owner: owner ?? null }))
    if (request.replies.some(({ sequence }) => sequence === each.sequence)) {
      return Result.fail(new AlreadyAnswered({ request: each.request }))
    }
    next = file(next, each.request, answer(request, each, now + retention))
  }
  // Members of earlier releases store the others of these replies.
  if (refused !== undefined && next === state) return Result.fail(new AlreadyAnswered({ request: refused }))
  return [next, undefined] as const
}

/** Interrupts that the request has had its exit for are done with. Later ones count for the next run. */
const isForNextRun = ({ isAnswered, isInterrupt }: Request["notes"][number]): boolean => isInterrupt && !isAnswered

const begin = (state: MailboxesState, id: string, request: Request): MailboxesState =>
  file(state, id, { ...request, notes: request.notes.filter(isForNextRun), replies: [], keepUntil: null })

export const clearReplies = (
  state: MailboxesState,
  { expected, request: id }: Payload<"ClearReplies">
): MailboxesState => {
  const request = find(state, id)
  const isExpected = expected === null || request?.replies.at(-1)?.id === expected
  return request !== undefined && isExpected ? begin(state, id, request) : state
}

export const runAgain = (state: MailboxesState, { expected, request: id }: Payload<"RunAgain">): MailboxesState => {
  const request = find(state, id)
  const last = request?.replies.at(-1)
  if (request === undefined || last?.id !== expected) return state
  const earlier = [last, ...request.notes.filter((note) => !isForNextRun(note))]
  return begin(state, id, { ...request, earlier: earlier.map(nameOf) })
}

const placesOf = (state: MailboxesState, { entity, type }: Payload<"LastPlace">) =>
  idsOf(state, entity, type).map((id) => ({ id, place: find(state, id)?.place ?? 0 }))

export const lastPlace = (state: MailboxesState, address: Payload<"LastPlace">): number | null => {
  const places = placesOf(state, address).map(({ place }) => place)
  return places.length === 0 ? null : places.reduce((one, other) => Math.max(one, other))
}

export const clearAddress = (state: MailboxesState, request: Payload<"ClearAddress">, now: number): MailboxesState => {
  const { last = Infinity, millis, ...address } = request
  return placesOf(state, address).reduce(
    (next, { id, place }) => place > last ? next : file(next, id, undefined),
    Deduplication.refresh(state, now, millis)
  )
}
