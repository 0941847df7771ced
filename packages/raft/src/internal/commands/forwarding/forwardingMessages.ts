/**
 * The wire format of command forwarding: requests to the leader and its responses, sent as side-channel messages.
 *
 *     open     1 │ key 8
 *     commands 2 │ session 8 │ round 4 │ first 8 │ last 8 │ count 4 │ end offsets 4 × count │ entries
 *     taken    3 │ session 8 │ round 4 │ next 8
 *     wanted   4 │ session 8 │ round 4 │ next 8 │ pause 4
 *
 * Each line shows the message's kind byte, and then each field's size in bytes. Numbers are big-endian. Entries are
 * encoded as they will be in the log.
 */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { kind } from "../entryFormat.ts"

/** Requests that the leader open a session with this random key. */
export interface Open {
  readonly _tag: "Open"
  readonly key: Uint8Array
}

/**
 * A session's commands and cancellations for the sequence numbers `first` to `last`. One cancellation can cover several
 * numbers.
 */
export interface Commands {
  readonly _tag: "Commands"
  readonly session: Index
  /** The number of times that the sender has rewound to earlier sequence numbers. The response echoes it. */
  readonly round: number
  readonly first: number
  readonly last: number
  /** The concatenated entries, and the end offset of each. */
  readonly bytes: Uint8Array
  readonly ends: ReadonlyArray<number>
}

/** An acknowledgement: the leader's log has all sequence numbers before `next`. */
export interface Taken {
  readonly _tag: "Taken"
  readonly session: Index
  readonly round: number
  readonly next: number
}

/** A negative acknowledgement: the leader did not append the commands, and expects sequence number `next`. */
export interface Wanted {
  readonly _tag: "Wanted"
  readonly session: Index
  readonly round: number
  readonly next: number
  /** How long the sender must wait before it retransmits, in milliseconds. */
  readonly pause: number
}

export type LeaderResponse = Taken | Wanted
export type ForwardingMessage = Open | Commands | LeaderResponse

const kinds = { open: 1, commands: 2, taken: 3, wanted: 4 } as const
const keyBytes = 8
const commandsBytes = 33
const takenBytes = 21
const wantedBytes = 25

const encodeCommands = ({ bytes, ends, first, last, round, session }: Commands): Uint8Array => {
  const head = commandsBytes + 4 * ends.length
  const frame = new Uint8Array(head + bytes.length)
  const view = new DataView(frame.buffer)
  view.setUint8(0, kinds.commands)
  view.setFloat64(1, session)
  view.setUint32(9, round)
  view.setFloat64(13, first)
  view.setFloat64(21, last)
  view.setUint32(29, ends.length)
  ends.forEach((end, i) => view.setUint32(commandsBytes + 4 * i, end))
  frame.set(bytes, head)
  return frame
}

const encodeResponse = (response: LeaderResponse): Uint8Array => {
  const isWanted = response._tag === "Wanted"
  const frame = new Uint8Array(isWanted ? wantedBytes : takenBytes)
  const view = new DataView(frame.buffer)
  view.setUint8(0, isWanted ? kinds.wanted : kinds.taken)
  view.setFloat64(1, response.session)
  view.setUint32(9, response.round)
  view.setFloat64(13, response.next)
  if (isWanted) view.setUint32(21, response.pause)
  return frame
}

export const encode = (message: ForwardingMessage): Uint8Array => {
  switch (message._tag) {
    case "Open":
      return Uint8Array.of(kinds.open, ...message.key)
    case "Commands":
      return encodeCommands(message)
    case "Taken":
    case "Wanted":
      return encodeResponse(message)
  }
}

const isNumber = (value: number): boolean => Number.isSafeInteger(value) && value > 0

const decodeCommands = (frame: Uint8Array, view: DataView): Commands | undefined => {
  if (frame.length < commandsBytes) return undefined
  const session = view.getFloat64(1)
  const first = view.getFloat64(13)
  const last = view.getFloat64(21)
  const count = view.getUint32(29)
  const head = commandsBytes + 4 * count
  if (![session, first, last].every(isNumber) || last < first || frame.length < head) return undefined
  const bytes = frame.subarray(head)
  const ends: Array<number> = []
  for (let i = 0, start = 0; i < count; i++) {
    const end = view.getUint32(commandsBytes + 4 * i)
    if (end <= start || bytes[start] !== kind) return undefined
    ends.push(end)
    start = end
  }
  if (ends.at(-1) !== bytes.length) return undefined
  return { _tag: "Commands", session, round: view.getUint32(9), first, last, bytes, ends }
}

const decodeResponse = (frame: Uint8Array, view: DataView): LeaderResponse | undefined => {
  const isWanted = frame[0] === kinds.wanted
  if (frame.length !== (isWanted ? wantedBytes : takenBytes)) return undefined
  const session = view.getFloat64(1)
  const round = view.getUint32(9)
  const next = view.getFloat64(13)
  if (!isNumber(session) || !isNumber(next)) return undefined
  return isWanted
    ? { _tag: "Wanted", session, round, next, pause: view.getUint32(21) }
    : { _tag: "Taken", session, round, next }
}

/** Returns undefined if the message is of an unknown kind or is corrupt. */
export const decode = (frame: Uint8Array): ForwardingMessage | undefined => {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
  switch (frame[0]) {
    case kinds.open:
      return frame.length === 1 + keyBytes ? { _tag: "Open", key: frame.subarray(1) } : undefined
    case kinds.commands:
      return decodeCommands(frame, view)
    case kinds.taken:
    case kinds.wanted:
      return decodeResponse(frame, view)
    default:
      return undefined
  }
}
