/** Command handlers that store messages and replies. */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Deduplication from "../../deduplication.ts"
import { deduplicationIdOf } from "../../digest.ts"
import { find, idsOf, putRequest } from "./indexes.ts"
import { AlreadyAnswered, Full, IdTaken, LockLost, type Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import * as Parents from "./parents.ts"
import { lastReplyOf } from "./readHandlers.ts"
import { keepUntil } from "./retention.ts"
import { ownerOf } from "./runnerHandlers.ts"

/** Looks up a request and its last reply by primary key. */
export const byKey = ({ keys, requests }: MailboxesState, key: string) =>
  Option.getOrNull(Option.flatMap(
    HashMap.get(keys, key),
    (original) => Option.map(HashMap.get(requests, original), (request) => ({ original, last: lastReplyOf(request) }))
  ))

/**
 * Assigns a position to a new message. This is the command's log index, unless a batch has already used that position.
 */
const assignPosition = (state: MailboxesState, index: number): readonly [MailboxesState, number] => {
  if (state.placed === undefined) return [state, index]
  const place = Math.max(index, state.placed + 1)
  return [{ ...state, placed: place }, place]
}

type Saved = readonly [MailboxesState, ReturnType<typeof byKey>] | Result.Result<never, Full | IdTaken>

export const save = (state: MailboxesState, { id, limit, ...request }: Payload<"Save">, index: number): Saved => {
  const known = find(state, id)
  // Ignore an identical request, which is a retry after a lost response.
  if (known?.text === request.text) return [state, null]
  const saved = request.key === null ? null : byKey(state, request.key)
  if (saved !== null) return [Parents.record(state, saved.original, request), saved]
  // If this is a retry of a request that has since been deleted, do not store it again.
  if (Deduplication.has(state, deduplicationIdOf({ id, text: request.text }))) {
    return [state, { original: id, last: null }]
  }
  if (known !== undefined) return Result.fail(new IdTaken({ id }))
  if (limit !== null && HashMap.size(state.requests) >= limit) return Result.fail(new Full({ limit }))
  const [next, place] = assignPosition(state, index)
  return [putRequest(next, id, { ...request, place, replies: [], notes: [], keepUntil: null }), null]
}

export const saveAll = (state: MailboxesState, requests: Payload<"SaveAll">["requests"], index: number) => {
  let next: MailboxesState = { placed: index - 1, ...state }
  const results = requests.map((request) => {
    const saved = save(next, request, index)
    if (Result.isResult(saved)) return Result.merge(saved)
    next = saved[0]
    return saved[1]
  })
  return [next, results] as const
}

interface Sent {
  readonly id: string
  readonly text: string
}

/** Whether this is a retry of a message from the request's previous run. */
const isFromPreviousRun = ({ earlier }: Request, sent: Sent): boolean =>
  earlier?.includes(deduplicationIdOf(sent)) === true

/** Stores an interrupt or acknowledgement. An acknowledgement replaces the previous one. */
export const note = (
  state: MailboxesState,
  { id, isOnce, reply, request: to, text }: Payload<"Note">,
  index: number
) => {
  const request = find(state, to)
  const known = request?.notes.find((other) => other.id === id)
  if (request === undefined || known?.text === text || isFromPreviousRun(request, { id, text })) {
    return [state, undefined] as const
  }
  const isAcked = request.replies.some((each) => each.id === reply && each.isAcked)
  if (isOnce === true && isAcked) return [state, undefined] as const
  if (known !== undefined) return Result.fail(new IdTaken({ id }))
  const isInterrupt = reply === null
  const notes = request.notes.filter((other) => isInterrupt || other.isInterrupt)
  const [next, place] = assignPosition(state, index)
  const updated = putRequest(next, to, {
    ...request,
    notes: [...notes, { id, text, place, isInterrupt, isAnswered: false }],
    replies: request.replies.map((each) => each.id === reply ? { ...each, isAcked: true } : each)
  })
  return [updated, undefined] as const
}

type NewReply = Payload<"Reply">["replies"][number]

const withReply = (request: Request, { at, id, isFinal, sequence, text }: NewReply, expiresAt: number): Request => {
  const replies = [...request.replies, { id, text, sequence, at, isAcked: false }]
  if (sequence !== null) return { ...request, replies }
  const notes = request.notes.map((each) => ({ ...each, isAnswered: true }))
  return { ...request, replies, notes, keepUntil: keepUntil(request, isFinal, expiresAt) }
}

/** Stores a batch of replies. If the command fails, it stores none. Replies to deleted requests are ignored. */
export const reply = (state: MailboxesState, { replies, retention, runner }: Payload<"Reply">, now: number) => {
  let next = state
  let rejected: string | undefined
  for (const each of replies) {
    const request = find(next, each.request)
    const known = request?.replies.find(({ id }) => id === each.id)
    // Skip an identical reply, which is a retry after a lost response.
    if (request === undefined || known?.text === each.text || isFromPreviousRun(request, each)) continue
    if (known !== undefined) {
      rejected = each.request
      continue
    }
    const owner = ownerOf(state, request.shard, now)
    if (runner !== null && owner !== runner) return Result.fail(new LockLost({ owner: owner ?? null }))
    if (request.replies.some(({ sequence }) => sequence === each.sequence)) {
      return Result.fail(new AlreadyAnswered({ request: each.request }))
    }
    next = putRequest(next, each.request, withReply(request, each, now + retention))
  }
  // If a reply's ID is taken, older versions skipped that reply and stored the rest of the batch. A replay must reach
  // the same state, so before `EnableAtomicReplies` the command fails only if it stored nothing.
  if (rejected !== undefined && (state.hasAtomicReplies === true || next === state)) {
    return Result.fail(new AlreadyAnswered({ request: rejected }))
  }
  return [Parents.withRetention(next, retention), undefined] as const
}

/** An interrupt applies to the request's next run only if it arrived after the previous run's exit. */
const isForNextRun = ({ isAnswered, isInterrupt }: Request["notes"][number]): boolean => isInterrupt && !isAnswered

const restart = (state: MailboxesState, id: string, request: Request): MailboxesState =>
  putRequest(state, id, { ...request, notes: request.notes.filter(isForNextRun), replies: [], keepUntil: null })

export const clearReplies = (
  state: MailboxesState,
  { expected, request: id }: Payload<"ClearReplies">
): MailboxesState => {
  const request = find(state, id)
  const isExpected = expected === null || request?.replies.at(-1)?.id === expected
  return request !== undefined && isExpected ? restart(state, id, request) : state
}

export const runAgain = (state: MailboxesState, { expected, request: id }: Payload<"RunAgain">): MailboxesState => {
  const request = find(state, id)
  const last = request?.replies.at(-1)
  if (request === undefined || last?.id !== expected) return state
  const earlier = [last, ...request.notes.filter((note) => !isForNextRun(note))]
  return restart(state, id, { ...request, earlier: earlier.map(deduplicationIdOf) })
}

const positionsOf = (state: MailboxesState, { entity, type }: Payload<"LastPlace">) =>
  idsOf(state, entity, type).map((id) => ({ id, place: find(state, id)?.place ?? 0 }))

export const lastPlace = (state: MailboxesState, address: Payload<"LastPlace">): number | null => {
  const positions = positionsOf(state, address).map(({ place }) => place)
  return positions.length === 0 ? null : positions.reduce((one, other) => Math.max(one, other))
}

export const clearAddress = (state: MailboxesState, request: Payload<"ClearAddress">, now: number): MailboxesState => {
  const { last = Infinity, millis, ...address } = request
  return positionsOf(state, address).reduce(
    (next, { id, place }) => place > last ? next : putRequest(next, id, undefined),
    Deduplication.refresh(state, now, millis)
  )
}
