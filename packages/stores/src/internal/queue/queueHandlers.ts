/** Handlers for the lifecycle of a queue element. */
import * as Turns from "effect-raft/integration/Turns"
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Deduplication from "../deduplication.ts"
import { digestOf } from "../digest.ts"
import { type Payload, TicketTaken } from "./queuesApi.ts"
import {
  byExpiredTicket,
  byTicket,
  countReady,
  type Element,
  enqueue,
  find,
  notifyWorkers,
  put,
  type QueuesState,
  remove
} from "./queuesState.ts"

const hasEnded = ({ status }: Element): boolean => status === "done" || status === "failed"

/** Enqueues an element after `delay`, or immediately if there is no delay. */
const after = (state: QueuesState, element: Element, delay: number, now: number): QueuesState =>
  delay > 0 ? put(state, { ...element, status: "resting", time: now + delay }) : enqueue(state, element, now)

const newElement = ({ id, queue, text }: Payload<"Add">, now: number): Element => (
  { queue, id, text, attempts: 0, maxAttempts: 0, status: "resting", place: 0, time: now, ticket: "" }
)

export const offer = (state: QueuesState, request: Payload<"Offer">, now: number): QueuesState => {
  const before = find(state, request.queue, request.id)
  const { delay, isRenewable, ticket: offer } = request
  if (offer !== undefined && (before?.offer === offer || Deduplication.has(state, offer))) return state
  const isFree = before === undefined || before.status === "over" || (isRenewable && hasEnded(before))
  if (!isFree) return state
  if (offer === undefined) return after(state, newElement(request, now), delay, now)
  const next = recordOffer(Deduplication.refresh(state, now, deduplicationWindow), before)
  return after(next, { ...newElement(request, now), offer }, delay, now)
}

/**
 * After an element is done, replaced or deleted, the service ignores retries of its offer for this many milliseconds.
 * Clients stop retrying within that time: see `retry.ts`.
 */
const deduplicationWindow = 60_000

/** Saves an element's offer ticket before the element is removed, so that a retried offer cannot add it again. */
const recordOffer = (state: QueuesState, element: Element | undefined): QueuesState =>
  element?.offer === undefined ? state : Deduplication.add(state, element.offer)

/** Adds an element idempotently. A retry after a lost response finds the element or its tombstone (`over`). */
export const add = (
  state: QueuesState,
  request: Payload<"Add">,
  now: number
): readonly [QueuesState, isIn: boolean] => {
  const before = find(state, request.queue, request.id)
  if (before === undefined) {
    return [after(state, { ...newElement(request, now), isSingle: true }, request.delay, now), true]
  }
  const text = before.status === "over" ? digestOf(request.text) : request.text
  return [state, before.isSingle === true && before.text === text]
}

const firstOf = (state: QueuesState, queue: string): Element | undefined => {
  for (const [, id] of SortedMap.range(state.line, { from: [queue], to: [`${queue}\u0000`] })) {
    return find(state, queue, id)
  }
  return undefined
}

export const isReady = (state: QueuesState, queue: string): boolean => firstOf(state, queue) !== undefined

/** Reads past the elements of dead workers only, of which each has left one. */
export const hasNew = (state: QueuesState, queue: string): boolean => {
  for (const [, id] of SortedMap.range(state.line, { from: [queue], to: [`${queue}\u0000`] })) {
    if ((find(state, queue, id)?.expired ?? []).length === 0) return true
  }
  return false
}

export const enableRefunds = (state: QueuesState): QueuesState =>
  state.expired === undefined ? { ...state, expired: HashMap.empty() } : state

/** The maximum number of refundable attempts per element. Older attempts stay counted. */
const maxExpired = 16

/**
 * Refunds an unused attempt: a worker took the element, but the lease expired before the handler started. If the
 * element has failed in the meantime, the refund requeues it. A worker sends `Take`, `Next` and `Leave` only before it
 * starts the handler, so these commands prove that the attempt was unused.
 */
const refund = (state: QueuesState, ticket: string, now: number): QueuesState => {
  const element = byExpiredTicket(state, ticket)
  if (element?.expired === undefined) return state
  const expired = element.expired.filter((each) => each !== ticket)
  const refunded = { ...element, attempts: element.attempts - 1, expired }
  return element.status === "failed"
    ? after(state, refunded, (element.retryAt ?? now) - now, now)
    : put(state, refunded)
}

const takeFirst = (
  state: QueuesState,
  { retryAt: _retryAt, ...first }: Element,
  request: Payload<"Take">,
  now: number
): readonly [QueuesState, Element] => {
  const { lease, maxAttempts, ticket } = request
  const taken: Element = {
    ...first,
    status: "taken",
    attempts: first.attempts + 1,
    maxAttempts,
    ticket,
    time: now + lease
  }
  return [put(state, taken), taken]
}

export const take = (
  before: QueuesState,
  request: Payload<"Take">,
  now: number
): readonly [QueuesState, Element | null] => {
  const state = refund(before, request.ticket, now)
  const alreadyTaken = byTicket(state, request.ticket)
  if (alreadyTaken !== undefined) return [state, alreadyTaken]
  const first = firstOf(state, request.queue)
  return first === undefined ? [state, null] : takeFirst(state, first, request, now)
}

export const next = (before: QueuesState, request: Payload<"Next">, now: number) => {
  const { lease, queue, ticket } = request
  const state = refund(before, ticket, now)
  const alreadyTaken = byTicket(state, ticket)
  if (alreadyTaken !== undefined) {
    return alreadyTaken.queue === queue
      ? [put(state, { ...alreadyTaken, time: now + lease }), alreadyTaken] as const
      : Result.fail(new TicketTaken({ ticket }))
  }
  const { turns = Turns.empty } = state
  const first = firstOf(state, queue)
  if (first === undefined || !Turns.isTurn(turns, queue, ticket, countReady(state, queue))) {
    return [notifyWorkers({ ...state, turns: Turns.join(turns, queue, ticket, now) }, queue, now), null] as const
  }
  const left = Turns.serve(turns, queue, ticket)
  const [after, taken] = takeFirst(left === turns ? state : { ...state, turns: left }, first, request, now)
  return [notifyWorkers(after, queue, now), taken] as const
}

export const leave = (state: QueuesState, { queue, ticket }: Payload<"Leave">, now: number): QueuesState => {
  const left = byTicket(state, ticket)?.queue === queue
    ? settle(state, { ticket, result: "returned", delay: 0 }, now)
    : refund(state, ticket, now)
  return left.turns === undefined
    ? left
    : notifyWorkers({ ...left, turns: Turns.leave(left.turns, queue, ticket) }, queue, now)
}

export const renew = (state: QueuesState, { lease, ticket }: Payload<"Renew">, now: number): QueuesState => {
  const element = byTicket(state, ticket)
  return element === undefined ? state : put(state, { ...element, time: now + lease })
}

/** Drops a finished element's payload. The element is kept only for deduplication. */
const finished = (taken: Element, now: number): Element => {
  const { expired: _expired, failure: _failure, ...element } = taken
  return element.isSingle === true
    ? { ...element, status: "over", time: now + deduplicationWindow, text: digestOf(element.text) }
    : { ...element, status: "done", time: now, text: "" }
}

/** Records a result that arrives after the lease has expired. A late success only changes `failed` elements. */
const settleExpired = (state: QueuesState, { result, ticket }: Payload<"Settle">, now: number): QueuesState => {
  if (result === "returned") return refund(state, ticket, now)
  const element = byExpiredTicket(state, ticket)
  return result === "done" && element?.status === "failed" ? put(state, finished(element, now)) : state
}

/** Records a worker's result. */
export const settle = (state: QueuesState, request: Payload<"Settle">, now: number): QueuesState => {
  const { delay, failure, result, ticket } = request
  const taken = byTicket(state, ticket)
  if (taken === undefined) return settleExpired(state, request, now)
  if (result === "done") return put(state, finished(taken, now))
  const element = failure === undefined ? taken : { ...taken, failure }
  if (result === "returned") return enqueue(state, { ...element, attempts: element.attempts - 1 }, now)
  if (result === "retry") return after(state, element, delay, now)
  const { expired, ...rest } = element
  const failed: Element = { ...rest, status: "failed", time: now }
  if (expired === undefined || delay <= 0) return put(state, failed)
  // Retry despite the `failed` result if attempts remain. That happens if an earlier attempt was refunded while this
  // worker ran.
  if (element.attempts < element.maxAttempts) return after(state, element, delay, now)
  return put(state, { ...failed, expired, retryAt: now + delay })
}

export const retry = (
  state: QueuesState,
  { id, queue }: Payload<"Retry">,
  now: number
): readonly [QueuesState, isFound: boolean] => {
  const element = find(state, queue, id)
  if (element?.status !== "failed") return [state, false]
  const { expired: _expired, ...failed } = element
  return [enqueue(state, { ...failed, attempts: 0 }, now), true]
}

/** An element with a generated ID leaves a tombstone, so that a retried `Add` cannot bring it back. */
export const discard = (state: QueuesState, { id, queue }: Payload<"Delete">, now: number) => {
  const element = find(state, queue, id)
  if (element === undefined || element.status === "over") return [state, "missing"] as const
  if (element.status === "taken") return [state, "running"] as const
  const next = element.isSingle === true
    ? put(state, finished(element, now))
    : remove(recordOffer(Deduplication.refresh(state, now), element), element)
  return [notifyWorkers(next, queue, now), "deleted"] as const
}

export const forget = (state: QueuesState, { age, limit, status }: Payload<"Forget">, now: number) => {
  let next = Deduplication.refresh(state, now)
  let count = 0
  for (const [[, , queue, id]] of SortedMap.range(state.ended, { from: [status], to: [status, now - age + 1] })) {
    if (count >= limit) break
    const element = find(next, queue, id)
    if (element !== undefined) next = remove(recordOffer(next, element), element)
    count++
  }
  return [next, count] as const
}

export const due = ({ timed, turns = Turns.empty }: QueuesState): number =>
  Math.min(
    Turns.due(turns),
    Option.match(SortedMap.first(timed), { onNone: () => Number.POSITIVE_INFINITY, onSome: ([[time]]) => time })
  )

/** The maximum number of elements handled per sweep. The rest follow a second later, or with the next command. */
const sweepSize = 1000

/** Handles an element's timer: its delay elapsed, its worker's lease expired, or its tombstone expired. */
const onTimer = (state: QueuesState, element: Element, now: number): QueuesState => {
  if (element.status === "over") return remove(state, element)
  if (element.status !== "taken") return enqueue(state, element, now)
  const { attempts, expired = [], maxAttempts, ticket } = element
  const next = state.expired === undefined ? element : { ...element, expired: [...expired, ticket].slice(-maxExpired) }
  return attempts >= maxAttempts ? put(state, { ...next, status: "failed", time: now }) : enqueue(state, next, now)
}

export const onDue = (state: QueuesState, now: number): QueuesState => {
  let next = state
  let left = sweepSize
  for (const [[, queue, id]] of SortedMap.range(state.timed, { to: [now + 1] })) {
    const element = find(next, queue, id)
    if (element === undefined) continue
    if (left-- === 0) break
    next = onTimer(next, element, now)
  }
  if (next.turns === undefined || Turns.due(next.turns) > now) return next
  const [turns, names] = Turns.expire(next.turns, now)
  next = { ...next, turns }
  for (const name of names) next = notifyWorkers(next, name, now)
  return next
}
