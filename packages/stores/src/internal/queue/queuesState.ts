/** The elements of all queues, and in which order they are taken. */
import * as Turns from "effect-raft/shared/Turns"
import * as SortedMap from "effect-raft/SortedMap"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Deduplication from "../deduplication.ts"

const { Boolean: Flag, Finite, Int, Literals, Null, optionalKey, String: Text, Tuple } = Schema

/**
 * - `ready`, `resting`, `taken`: it will be worked on, and `taken` is.
 * - `done`: its id stays, so that the element is recognized if it is offered again.
 * - `over`: it is done, and nobody offers it again. It stays for a moment, in case the first offer was repeated.
 * - `failed`: it was given up.
 */
export const Status = Literals(["ready", "resting", "taken", "done", "over", "failed"])

const Element = Schema.Struct({
  queue: Text,
  id: Text,
  text: Text,
  attempts: Int,
  maxAttempts: Int,
  status: Status,
  /** Its place in the line while it is ready. */
  place: Int,
  /**
   * When it has rested, when the lease of its worker ends, or when it is forgotten. For others, since when they are
   * done or failed.
   */
  time: Finite,
  /** What its worker has taken it by. */
  ticket: Text,
  /** Its id was drawn for it alone. */
  isSingle: optionalKey(Flag),
  /** By which offer it has come, if its id was not drawn for it. */
  offer: optionalKey(Text),
  /** Why it has failed last. */
  failure: optionalKey(Text)
})
export type Element = typeof Element.Type

export const QueuesState = Schema.Struct({
  elements: SortedMap.schema(Tuple([Text, Text]), Element),
  /** These four follow from the elements: see `put`. */
  line: SortedMap.schema(Tuple([Text, Int]), Text),
  timed: SortedMap.schema(Tuple([Finite, Text, Text]), Null),
  ended: SortedMap.schema(Tuple([Literals(["done", "failed"]), Finite, Text, Text]), Null),
  tickets: Schema.HashMap(Text, Tuple([Text, Text])),
  /** The place for the next element that becomes ready. */
  nextPlace: Int,
  /** The workers that wait for each queue. It is missing until one has waited. */
  turns: optionalKey(Turns.Turns),
  /** The offers of elements that were forgotten or replaced. */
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

const takeOut = (state: QueuesState, { id, place, queue, status, ticket, time }: Element): QueuesState => {
  if (status === "ready") return { ...state, line: SortedMap.remove(state.line, [queue, place]) }
  if (status === "done" || status === "failed") {
    return { ...state, ended: SortedMap.remove(state.ended, [status, time, queue, id]) }
  }
  const timed = SortedMap.remove(state.timed, [time, queue, id])
  return { ...state, timed, tickets: status === "taken" ? HashMap.remove(state.tickets, ticket) : state.tickets }
}

const putIn = (state: QueuesState, { id, place, queue, status, ticket, time }: Element): QueuesState => {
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
  const next = takeOut(state, element)
  return { ...next, elements: SortedMap.remove(next.elements, [element.queue, element.id]) }
}

/** Adds an element, or replaces it. */
export const put = (state: QueuesState, element: Element): QueuesState => {
  const before = find(state, element.queue, element.id)
  const next = putIn(before === undefined ? state : takeOut(state, before), element)
  return { ...next, elements: SortedMap.set(next.elements, [element.queue, element.id], element) }
}

/** How many elements of a queue are ready. */
export const countReady = ({ line }: QueuesState, queue: string): number =>
  SortedMap.countBefore(line, [`${queue}\u0000`]) - SortedMap.countBefore(line, [queue])

/** Calls as many of the workers that wait as there are elements for them. */
export const callWorkers = (state: QueuesState, queue: string, now: number): QueuesState =>
  state.turns === undefined
    ? state
    : { ...state, turns: Turns.call(state.turns, queue, countReady(state, queue), now) }

/** Puts an element at the end of the line. */
export const queueUp = (state: QueuesState, element: Element, now: number): QueuesState => {
  const ready = put(state, { ...element, status: "ready", place: state.nextPlace })
  return callWorkers({ ...ready, nextPlace: state.nextPlace + 1 }, element.queue, now)
}
