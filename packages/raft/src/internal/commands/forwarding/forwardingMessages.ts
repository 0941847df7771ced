/**
 * The messages by which a node forwards commands to the leader, and the answers of the leader. The transport carries
 * them as notes.
 *
 *     open     1 │ key 8
 *     commands 2 │ session 8 │ round 4 │ first 8 │ last 8 │ count 4 │ the end of each entry 4 │ entries
 *     taken    3 │ session 8 │ round 4 │ next 8
 *     wanted   4 │ session 8 │ round 4 │ next 8 │ pause 4
 *
 * Numbers are big-endian. The entries have the form that they will have in the log.
 */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { kind } from "../entryFormat.ts"

/** A node asks the leader to open a session with this random key. */
export interface Open {
  readonly _tag: "Open"
  readonly key: Uint8Array
}

/**
 * The commands and withdrawals of a session with the numbers from `first` to `last`. One withdrawal can cover several
 * numbers.
 */
export interface Commands {
  readonly _tag: "Commands"
  readonly session: Index
  /** How often the sender has gone back to earlier numbers. The answer repeats it. */
  readonly round: number
  readonly first: number
  readonly last: number
  /** The entries, one after the other, and where each of them ends. */
  readonly bytes: Uint8Array
  readonly ends: ReadonlyArray<number>
}

/** The leader has everything before the number `next` in its log. */
export interface Taken {
  readonly _tag: "Taken"
  readonly session: Index
  readonly round: number
  readonly next: number
}

/** The leader has not taken the commands, and wants those from the number `next` on. */
export interface Wanted {
  readonly _tag: "Wanted"
  readonly session: Index
  readonly round: number
  readonly next: number
  /** How long the sender waits before it sends them, in milliseconds. */
  readonly pause: number
}

export type LeaderAnswer = Taken | Wanted
export type ForwardingMessage = Open | Commands | LeaderAnswer

const kinds = { open: 1, commands: 2, taken: 3, wanted: 4 } as const
const keyBytes = 8
const commandsBytes = 33
const takenBytes = 21
const wantedBytes = 25

const encodeCommands = ({ bytes, ends, first, last, round, session }: Commands): Uint8Array => {
  const head = commandsBytes + 4 * ends.length
  const note = new Uint8Array(head + bytes.length)
  const view = new DataView(note.buffer)
  view.setUint8(0, kinds.commands)
  view.setFloat64(1, session)
  view.setUint32(9, round)
  view.setFloat64(13, first)
  view.setFloat64(21, last)
  view.setUint32(29, ends.length)
  ends.forEach((end, place) => view.setUint32(commandsBytes + 4 * place, end))
  note.set(bytes, head)
  return note
}

const encodeAnswer = (answer: LeaderAnswer): Uint8Array => {
  const isWanted = answer._tag === "Wanted"
  const note = new Uint8Array(isWanted ? wantedBytes : takenBytes)
  const view = new DataView(note.buffer)
  view.setUint8(0, isWanted ? kinds.wanted : kinds.taken)
  view.setFloat64(1, answer.session)
  view.setUint32(9, answer.round)
  view.setFloat64(13, answer.next)
  if (isWanted) view.setUint32(21, answer.pause)
  return note
}

export const encode = (message: ForwardingMessage): Uint8Array => {
  switch (message._tag) {
    case "Open":
      return Uint8Array.of(kinds.open, ...message.key)
    case "Commands":
      return encodeCommands(message)
    case "Taken":
    case "Wanted":
      return encodeAnswer(message)
  }
}

const isNumber = (value: number): boolean => Number.isSafeInteger(value) && value > 0

const decodeCommands = (note: Uint8Array, view: DataView): Commands | undefined => {
  if (note.length < commandsBytes) return undefined
  const [session, first, last] = [view.getFloat64(1), view.getFloat64(13), view.getFloat64(21)]
  const count = view.getUint32(29)
  const head = commandsBytes + 4 * count
  if (![session, first, last].every(isNumber) || last < first || note.length < head) return undefined
  const bytes = note.subarray(head)
  const ends: Array<number> = []
  for (let place = 0, start = 0; place < count; place++) {
    const end = view.getUint32(commandsBytes + 4 * place)
    if (end <= start || bytes[start] !== kind) return undefined
    ends.push(end)
    start = end
  }
  if (ends.at(-1) !== bytes.length) return undefined
  return { _tag: "Commands", session, round: view.getUint32(9), first, last, bytes, ends }
}

const decodeAnswer = (note: Uint8Array, view: DataView): LeaderAnswer | undefined => {
  const isWanted = note[0] === kinds.wanted
  if (note.length !== (isWanted ? wantedBytes : takenBytes)) return undefined
  const [session, round, next] = [view.getFloat64(1), view.getUint32(9), view.getFloat64(13)]
  if (!isNumber(session) || !isNumber(next)) return undefined
  return isWanted
    ? { _tag: "Wanted", session, round, next, pause: view.getUint32(21) }
    : { _tag: "Taken", session, round, next }
}

/** Returns undefined if the note is of another kind, or damaged. */
export const decode = (note: Uint8Array): ForwardingMessage | undefined => {
  const view = new DataView(note.buffer, note.byteOffset, note.length)
  switch (note[0]) {
    case kinds.open:
      return note.length === 1 + keyBytes ? { _tag: "Open", key: note.subarray(1) } : undefined
    case kinds.commands:
      return decodeCommands(note, view)
    case kinds.taken:
    case kinds.wanted:
      return decodeAnswer(note, view)
    default:
      return undefined
  }
}
