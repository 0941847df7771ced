/** The state of the `Queues` service: all elements and their delivery order. */
import * as Turns from "effect-raft/integration/Turns"
import { EncodedText } from "effect-raft/shared/EncodedText"
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Deduplication from "../deduplication.ts"

const { Boolean: Flag, Finite, Int, Literals, Null, optionalKey, String: Text, Tuple } = Schema

/**
 * The status of an element.
 *
 * - `ready`, `resting`, `taken`: available, delayed, or held by a worker.
 * - `done`: finished. Its ID is kept to deduplicate later offers.
 * - `over`: finished, and offered without a custom ID. It is kept briefly in case the client retries the offer.
 * - `failed`: failed permanently.
 */
export const Status = Literals(["ready", "resting", "taken", "done", "over", "failed"])

const Element = Schema.Struct({
  queue: Text,
  id: Text,
  text: EncodedText,
  attempts: Int,
  maxAttempts: Int,
  status: Status,
  /** The element's position in the queue while it is ready. */
  place: Int,
  /**
   * Depends on the status: the end of the delay (`resting`), the lease expiry (`taken`), the time of deletion (`over`),
   * or the time at which the element finished (`done` and `failed`).
   */
  time: Finite,
  /** The ticket of the worker that took the element. */
  ticket: Text,
  /** True if the application passed no ID, so the client generated one. */
  isSingle: optionalKey(Flag),
  /** The ticket of the offer that added the element, if the element has a custom ID. */
  offer: optionalKey(Text),
  /** The reason for the element's last failure. */
  failure: optionalKey(Text),
  /** The tickets of workers whose lease expired. If such a worker never started, its attempt can be refunded. */
  expired: optionalKey(Schema.Array(Text)),
  /** The earliest time for the next attempt, if a refund requeues this failed element. */
  retryAt: optionalKey(Finite)
})
export type Element = typeof Element.Type

export const QueuesState = Schema.Struct({
  elements: SortedMap.schema(Tuple([Text, Text]), Element),
  /** These four indexes are derived from `elements`: see `put`. */
  line: SortedMap.schema(Tuple([Text, Int]), Text),
  timed: SortedMap.schema(Tuple([Finite, Text, Text]), Null),
  ended: SortedMap.schema(Tuple([Literals(["done", "failed"]), Finite, Text, Text]), Null),
  tickets: Schema.HashMap(Text, Tuple([Text, Text])),
  /** The index of the elements' `expired` tickets. Absent until `EnableRefunds`. */
  expired: optionalKey(Schema.HashMap(Text, Tuple([Text, Text]))),
  /** The position for the next element that becomes ready. */
  nextPlace: Int,
  /** The workers that are waiting for an element, by queue name. Absent until a worker has waited. */
  turns: optionalKey(Turns.Turns),
  /** The offer tickets of deleted or replaced elements. */
  ...Deduplication.field
})
export type QueuesState = typeof QueuesState.Type

export const initial: QueuesState = {
  elements: SortedMap.empty(),
  line: SortedMap.empty(),
  timed: SortedMap.empty(),
  ended: SortedMap.empty(),
  tickets: HashMap.empty(),
  nextPlace: 0
}

export const find = ({ elements }: QueuesState, queue: string, id: string): Element | undefined =>
  Option.getOrUndefined(SortedMap.get(elements, [queue, id]))

export const byTicket = (state: QueuesState, ticket: string): Element | undefined => {
  const key = Option.getOrUndefined(HashMap.get(state.tickets, ticket))
  return key === undefined ? undefined : find(state, ...key)
}

export const byExpiredTicket = (state: QueuesState, ticket: string): Element | undefined => {
  const key = state.expired && Option.getOrUndefined(HashMap.get(state.expired, ticket))
  return key === undefined ? undefined : find(state, ...key)
}

const reindexExpired = (state: QueuesState, before: Element | undefined, after: Element | undefined): QueuesState => {
  if (state.expired === undefined || before?.expired === undefined && after?.expired === undefined) return state
  const added = after?.expired?.map((ticket) => [ticket, [after.queue, after.id]] as const) ?? []
  return { ...state, expired: HashMap.setMany(HashMap.removeMany(state.expired, before?.expired ?? []), added) }
}

const unindex = (state: QueuesState, { id, place, queue, status, ticket, time }: Element): QueuesState => {
  if (status === "ready") return { ...state, line: SortedMap.remove(state.line, [queue, place]) }
  if (status === "done" || status === "failed") {
    return { ...state, ended: SortedMap.remove(state.ended, [status, time, queue, id]) }
  }
  const timed = SortedMap.remove(state.timed, [time, queue, id])
  return { ...state, timed, tickets: status === "taken" ? HashMap.remove(state.tickets, ticket) : state.tickets }
}

const index = (state: QueuesState, { id, place, queue, status, ticket, time }: Element): QueuesState => {
  if (status === "ready") return { ...state, line: SortedMap.set(state.line, [queue, place], id) }
  if (status === "done" || status === "failed") {
    return { ...state, ended: SortedMap.set(state.ended, [status, time, queue, id], null) }
  }
  const timed = SortedMap.set(state.timed, [time, queue, id], null)
  return {
    ...state,
    timed,
    tickets: status === "taken" ? HashMap.set(state.tickets, ticket, [queue, id]) : state.tickets
  }
}

export const remove = (state: QueuesState, element: Element): QueuesState => {
  const next = reindexExpired(unindex(state, element), element, undefined)
  return { ...next, elements: SortedMap.remove(next.elements, [element.queue, element.id]) }
}

/** Inserts or replaces an element. */
export const put = (state: QueuesState, element: Element): QueuesState => {
  const before = find(state, element.queue, element.id)
  const next = reindexExpired(index(before === undefined ? state : unindex(state, before), element), before, element)
  return { ...next, elements: SortedMap.set(next.elements, [element.queue, element.id], element) }
}

/** The number of ready elements in a queue. */
export const countReady = ({ line }: QueuesState, queue: string): number =>
  SortedMap.countBefore(line, [`${queue}\u0000`]) - SortedMap.countBefore(line, [queue])

/** Notifies one waiting worker per ready element. */
export const notifyWorkers = (state: QueuesState, queue: string, now: number): QueuesState =>
  state.turns === undefined
    ? state
    : { ...state, turns: Turns.call(state.turns, queue, countReady(state, queue), now) }

/** Appends an element to its queue. */
export const enqueue = (state: QueuesState, element: Element, now: number): QueuesState => {
  const ready = put(state, { ...element, status: "ready", place: state.nextPlace })
  return notifyWorkers({ ...ready, nextPlace: state.nextPlace + 1 }, element.queue, now)
}
