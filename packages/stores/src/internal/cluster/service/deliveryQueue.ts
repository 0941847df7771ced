/**
 * The messages awaiting delivery to a runner, in delivery order.
 *
 * The queue is derived from the requests. It is cached separately from the replicated state, so snapshots do not
 * contain it. A node builds the queue when a runner first reads messages from that node.
 */
import { DerivedCache } from "effect-raft/shared/DerivedCache"
import * as SortedMap from "effect-raft/SortedMap"
import type { MailboxesState, Request } from "./mailboxesState.ts"

/** An undelivered message: a request, or one of its interrupts or acknowledgements. */
export interface Waiting {
  readonly id: string
  readonly request: Request
  /** The ID of the interrupt or acknowledgement; undefined for the request itself. */
  readonly note: string | undefined
  /** The message's unique position, derived from the log index of its command. */
  readonly place: number
}

interface DeliveryQueue {
  /** Keyed by position. A new message goes to the end, and so does a request that runs again. */
  readonly ready: Map<number, Waiting>
  /** Messages with a scheduled delivery time. */
  delayed: SortedMap.SortedMap<readonly [deliverAt: number, place: number], Waiting>
}

/** A request's messages are not delivered while it has an exit or an unacknowledged chunk. */
export const isDeliverable = ({ replies }: Request): boolean =>
  replies.every(({ isAcked, sequence }) => sequence !== null && isAcked)

const messagesOf = (id: string, request: Request | undefined): ReadonlyArray<Waiting> =>
  request === undefined || !isDeliverable(request) ? [] : [
    { id, request, note: undefined, place: request.place },
    ...request.notes.map((note) => ({ id, request, note: note.id, place: note.place }))
  ]

const isDelayed = ({ note, request }: Waiting): boolean => note === undefined && request.deliverAt > 0

const add = (queue: DeliveryQueue, message: Waiting): void => {
  const { place, request } = message
  if (isDelayed(message)) queue.delayed = SortedMap.set(queue.delayed, [request.deliverAt, place], message)
  else queue.ready.set(place, message)
}

const remove = (queue: DeliveryQueue, message: Waiting): void => {
  const { place, request } = message
  if (isDelayed(message)) queue.delayed = SortedMap.remove(queue.delayed, [request.deliverAt, place])
  else queue.ready.delete(place)
}

/** Caches the queue for the latest `requests` map. A query on an older map builds its own queue. */
const queues = new DerivedCache<DeliveryQueue>()

export const deliveryQueueOf = ({ requests }: MailboxesState): DeliveryQueue => {
  const known = queues.get(requests)
  if (known !== undefined) return known
  const queue: DeliveryQueue = { ready: new Map(), delayed: SortedMap.empty() }
  const messages = Array.from(requests).flatMap(([id, request]) => messagesOf(id, request))
  for (const message of messages.sort((one, other) => one.place - other.place)) add(queue, message)
  queues.set(requests, queue)
  return queue
}

/** Updates the cached queue after one request has changed. `last` and `next` are the old and new `requests` maps. */
export const updateDeliveryQueue = (
  last: MailboxesState["requests"],
  next: MailboxesState["requests"],
  id: string,
  before: Request | undefined,
  after: Request | undefined
): void => {
  const queue = queues.get(last)
  if (queue === undefined || next === last) return
  queues.delete(last)
  const messages = messagesOf(id, after)
  for (const message of messagesOf(id, before)) {
    if (!messages.some(({ place }) => place === message.place)) remove(queue, message)
  }
  for (const message of messages) add(queue, message)
  queues.set(next, queue)
}
