/** The event table, which the webhook and the browsers' feeds read. */
import { Array, type DateTime, Iterable, Result, Schema } from "effect"
import { Replicated, SortedMap, Table } from "effect-raft"
import { BacklogFull } from "../Errors.ts"
import { type Activity, AuctionEvent } from "../Model.ts"
import type { State } from "./State.ts"

/** How many events may wait for the webhook before commands are rejected. */
export const maxBacklog = 100_000

/** How many delivered events stay in the table, for feeds that resume. */
export const retained = 1000

const batchSize = 100

export const commands = { MarkDelivered: Replicated.command({ payload: { id: Schema.Natural } }) }

const Batch = Schema.NullOr(Schema.NonEmptyArray(AuctionEvent))

export const queries = {
  EventsAfter: Replicated.query({ payload: { id: Schema.Natural }, success: Batch }),
  Undelivered: Replicated.query({ success: Batch })
}

export const backlog = (state: State) => state.lastEventId - state.deliveredEventId

/** Appends an event whatever the backlog, for a change that cannot be rejected. */
export const append = (state: State, activity: Activity, now: DateTime.Utc): State => {
  const id = state.lastEventId + 1
  const event = new AuctionEvent({ id, activity, createdAt: now })
  return { ...state, events: Table.set(state.events, id, event), lastEventId: id }
}

export const tryAppend = (state: State, activity: Activity, now: DateTime.Utc): Result.Result<State, BacklogFull> =>
  backlog(state) < maxBacklog ? Result.succeed(append(state, activity, now)) : Result.fail(new BacklogFull())

/** The next batch of events, or null if there are none. */
export const after = (state: State, id: number) => {
  const rows = Iterable.take(SortedMap.range(state.events, { from: id + 1 }), batchSize)
  const events = Array.fromIterable(rows).map(([, event]) => event)
  return Array.isArrayNonEmpty(events) ? events : null
}

/** The outbox may repeat this command, even after a later one. */
export const markDelivered = (state: State, id: number): State => {
  if (id <= state.deliveredEventId || id > state.lastEventId) return state
  const old = SortedMap.range(state.events, { to: id - retained + 1 })
  const events = Iterable.reduce(old, state.events, (events, [key]) => Table.remove(events, key))
  return { ...state, events, deliveredEventId: id }
}
