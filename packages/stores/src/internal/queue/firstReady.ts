/** Estimates how long the first ready element of a queue has waited. The state does not store that. */
import * as SortedMap from "effect-raft/SortedMap"
import { type Element, find, type QueuesState } from "./queuesState.ts"

/** The maximum number of elements that one query reads. */
const scanLimit = 100

/**
 * A ready element keeps the `time` of its previous status: its offer, the end of its delay, or the end of its lease.
 * None of those precedes the wait. After an operator's retry it is the time of the failure, which does.
 */
const ageOf = ({ attempts, ticket, time }: Element, now: number): number =>
  attempts === 0 && ticket !== "" ? 0 : now - time

/** The first element has waited at least as long as those behind it. */
export const firstReady = (state: QueuesState, queue: string, now: number) => {
  let first: { readonly place: number; readonly age: number } | null = null
  let left = scanLimit
  for (const [[, place], id] of SortedMap.range(state.line, { from: [queue], to: [`${queue}\u0000`] })) {
    if (left-- === 0) break
    const element = find(state, queue, id)
    first ??= { place, age: 0 }
    if (element !== undefined) first = { place: first.place, age: Math.max(first.age, ageOf(element, now)) }
  }
  return first
}
