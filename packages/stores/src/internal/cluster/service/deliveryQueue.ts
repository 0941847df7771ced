/**
 * The messages that wait for a runner, in the order in which a runner gets them.
 *
 * The line follows from the requests. It is kept beside the state and not in it, because members of earlier releases
 * read the snapshots too. A node makes it when a runner first reads its messages there.
 */
import * as SortedMap from "effect-raft/SortedMap"
import type { MailboxesState, Request } from "./mailboxesState.ts"

/** A message that waits: a request, or something that belongs to it. */
export interface Waiting {
  readonly id: string
  readonly request: Request
  /** The id of the interrupt or of the acknowledgement; undefined for the request itself. */
  readonly note: string | undefined
  /** The place of its command in the log, which no other message has. */
  readonly place: number
}

interface DeliveryQueue {
  /** By their places. New messages come to the end, and so do requests that run again. */
  readonly ready: Map<number, Waiting>
  /** Those that are delivered from a certain time on. */
  delayed: SortedMap.SortedMap<readonly [deliverAt: number, place: number], Waiting>
}

/** Nothing is delivered of a request with an exit, or with a chunk that waits for its acknowledgement. */
export const isDeliverable = ({ replies }: Request): boolean =>
  replies.every(({ isAcked, sequence }) => sequence !== null && isAcked)

const messagesOf = (id: string, request: Request | undefined): ReadonlyArray<Waiting> =>
  request === undefined || !isDeliverable(request) ? [] : [
    { id, request, note: undefined, place: request.place },
    ...request.notes.map((note) => ({ id, request, note: note.id, place: note.place }))
  ]

const isDelayed = ({ note, request }: Waiting): boolean => note === undefined && request.deliverAt > 0

const add = (line: DeliveryQueue, message: Waiting): void => {
  const { place, request } = message
  if (isDelayed(message)) line.delayed = SortedMap.set(line.delayed, [request.deliverAt, place], message)
  else line.ready.set(place, message)
}

const remove = (line: DeliveryQueue, message: Waiting): void => {
  const { place, request } = message
  if (isDelayed(message)) line.delayed = SortedMap.remove(line.delayed, [request.deliverAt, place])
  else line.ready.delete(place)
}

/** The line of the newest version of the requests. If an earlier one is asked, it gets a line of its own. */
const lines = new WeakMap<MailboxesState["requests"], DeliveryQueue>()

export const lineOf = ({ requests }: MailboxesState): DeliveryQueue => {
  const known = lines.get(requests)
  if (known !== undefined) return known
  const line: DeliveryQueue = { ready: new Map(), delayed: SortedMap.empty() }
  const messages = Array.from(requests).flatMap(([id, request]) => messagesOf(id, request))
  for (const message of messages.sort((one, other) => one.place - other.place)) add(line, message)
  lines.set(requests, line)
  return line
}

/** Hands the line on to the next version of the requests, in which one request is another one. */
export const follow = (
  last: MailboxesState["requests"],
  next: MailboxesState["requests"],
  id: string,
  before: Request | undefined,
  after: Request | undefined
): void => {
  const line = lines.get(last)
  if (line === undefined || next === last) return
  lines.delete(last)
  const messages = messagesOf(id, after)
  for (const message of messagesOf(id, before)) {
    if (!messages.some(({ place }) => place === message.place)) remove(line, message)
  }
  for (const message of messages) add(line, message)
  lines.set(next, line)
}
