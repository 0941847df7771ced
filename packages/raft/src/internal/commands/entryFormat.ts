/**
 * Entries of the kind `marked`: a command with marks, or marks alone. Marks are what the ledger reads: times, sessions,
 * numbers and abilities. The log may contain them only in clusters whose membership has a format, because older
 * programs would skip them.
 *
 *     flags 1 │ time 6 │ session │ number │ key 8 │ agreed: count, then each text with its size │ command
 *
 * An entry has only the parts whose flags are set. The time is big-endian. The other numbers are varints (LEB128):
 * seven bits in a byte, the lowest first; the highest bit says that another byte follows. Each list of marks has
 * exactly one encoding.
 */
import type { Index } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"

/** The first byte of such an entry, as `Entries.Kind` says. */
export const kind = 4

/** A command of a session. A number counts at most once, however often the log contains it. */
export interface Numbered {
  /** The index of the entry that began the session. */
  readonly session: Index
  readonly number: number
}

export interface Marks {
  /** The time on the cluster's clock in milliseconds, below 2⁴⁸. An entry with a time alone is a tick. */
  readonly time?: number
  readonly numbered?: Numbered
  /** Withdraws the session's numbers up to this one that have not counted yet. Such an entry has no command. */
  readonly isWithdrawn?: true
  /**
   * Opens a session. The sender finds the session in the ledger by this key of eight random bytes. The entry belongs to
   * no other session.
   */
  readonly key?: Uint8Array
  /** What all members of the cluster can do from now on. */
  readonly agreed?: ReadonlyArray<string>
  readonly command?: Uint8Array
}

const flags = { time: 1, numbered: 2, withdrawn: 4, key: 8, agreed: 16, command: 32 } as const
const allFlags = 63
const timeBytes = 6
const keyBytes = 8

const flagsOf = ({ agreed, command, isWithdrawn, key, numbered, time }: NewMarks): number =>
  (time === undefined ? 0 : flags.time) | (numbered === undefined ? 0 : flags.numbered)
  | (isWithdrawn === undefined ? 0 : flags.withdrawn) | (key === undefined ? 0 : flags.key)
  | (agreed === undefined ? 0 : flags.agreed) | (command === undefined ? 0 : flags.command)

/** Whether these flags make sense together. */
const isPossible = (present: number): boolean => {
  const has = (flag: number) => (present & flag) !== 0
  if (present === 0 || present > allFlags || (has(flags.key) && has(flags.numbered))) return false
  return has(flags.withdrawn) ? has(flags.numbered) && !has(flags.command) : !has(flags.numbered) || has(flags.command)
}

const sizeOfNumber = (value: number): number => {
  let size = 1
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size++
  return size
}

const putTime = (bytes: Uint8Array, at: number, time: number): void => {
  for (let place = timeBytes - 1, rest = time; place >= 0; place--, rest = Math.floor(rest / 256)) {
    bytes[at + place] = rest % 256
  }
}

const sizeOfTexts = (texts: ReadonlyArray<Uint8Array>): number =>
  texts.reduce((sum, { length }) => sum + sizeOfNumber(length) + length, sizeOfNumber(texts.length))

/** Entries one after the other, and where each of them ends. */
export interface Rows {
  readonly bytes: Uint8Array
  readonly ends: ReadonlyArray<number>
}

/** Returns memory with room for `more` bytes behind the first `size` ones: the same, or a larger copy. */
export const withRoom = (
  memory: Uint8Array<ArrayBuffer>,
  size: number,
  more: number
): Uint8Array<ArrayBuffer> => {
  if (size + more <= memory.length) return memory
  // Quicker: with less room to spare, it would be copied more often.
  const larger = new Uint8Array(Math.max(size + more, 2 * memory.length))
  larger.set(memory.subarray(0, size))
  return larger
}

/** No character of a text takes more bytes. */
export const mostBytes = 3

/** How many bytes a command has at most. */
export const mostBytesOf = (command: Uint8Array | string | undefined): number =>
  typeof command === "string" ? command.length * mostBytes : command?.length ?? 0

/** Marks to write. The command may still be a text. */
type NewMarks = Omit<Marks, "command"> & { readonly command?: Uint8Array | string }

/** Encodes entries one behind the other. Quicker than to give each of them memory of its own. */
export class Writer {
  #memory: Uint8Array<ArrayBuffer>
  #at = 0
  readonly #ends: Array<number> = []

  /** `room` is about how many bytes the entries will have. */
  constructor(room = 64) {
    this.#memory = new Uint8Array(room)
  }

  /** How many entries there are. */
  get count(): number {
    return this.#ends.length
  }

  /** How many bytes they have. */
  get size(): number {
    return this.#at
  }

  get rows(): Rows {
    return { bytes: this.#memory.slice(0, this.#at), ends: this.#ends }
  }

  /** Adds an entry, with its kind. Throws if the marks make no sense together. */
  add(marks: NewMarks): void {
    const { agreed, command, key, numbered, time } = marks
    const present = flagsOf(marks)
    if (!isPossible(present)) throw new Error(`no entry has the flags ${present}`)
    const texts = agreed?.map(Text.encode)
    const more = 2 + (time === undefined ? 0 : timeBytes)
      + (numbered === undefined ? 0 : sizeOfNumber(numbered.session) + sizeOfNumber(numbered.number))
      + (key === undefined ? 0 : keyBytes) + (texts === undefined ? 0 : sizeOfTexts(texts)) + mostBytesOf(command)
    this.#memory = withRoom(this.#memory, this.#at, more)
    this.#memory[this.#at++] = kind
    this.#memory[this.#at++] = present
    if (time !== undefined) this.#time(time)
    if (numbered !== undefined) {
      this.#number(numbered.session)
      this.#number(numbered.number)
    }
    if (key !== undefined) this.#put(key)
    if (texts !== undefined) this.#texts(texts)
    if (typeof command === "string") this.#at += Text.write(command, this.#memory, this.#at) ?? 0
    else if (command !== undefined) this.#put(command)
    this.#ends.push(this.#at)
  }

  #time(time: number): void {
    putTime(this.#memory, this.#at, time)
    this.#at += timeBytes
  }

  #number(value: number): void {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#memory[this.#at++] = rest % 128 + 128
    this.#memory[this.#at++] = rest
  }

  #put(value: Uint8Array): void {
    this.#memory.set(value, this.#at)
    this.#at += value.length
  }

  #texts(texts: ReadonlyArray<Uint8Array>): void {
    this.#number(texts.length)
    for (const text of texts) {
      this.#number(text.length)
      this.#put(text)
    }
  }
}

/** One entry, encoded. */
export const rowOf = (marks: Marks): Rows => {
  const writer = new Writer()
  writer.add(marks)
  return writer.rows
}

const timeAt = (bytes: Uint8Array, at: number): number => {
  let value = 0
  for (let place = at; place < at + timeBytes; place++) value = value * 256 + (bytes[place] ?? 0)
  return value
}

/** Reads numbers and bytes. After the first mistake `isDamaged` is set, and what it returns means nothing. */
class Reader {
  readonly #bytes: Uint8Array
  readonly #end: number
  at: number
  isDamaged = false

  constructor(bytes: Uint8Array, at: number, end: number) {
    this.#bytes = bytes
    this.at = at
    this.#end = end
  }

  take(size: number): Uint8Array {
    const start = this.at
    this.#pass(size)
    return this.#bytes.subarray(start, this.at)
  }

  /** Reads a number. One with more bytes than it needs is damaged. */
  number(): number {
    let value = 0
    for (let weight = 1; weight <= Number.MAX_SAFE_INTEGER; weight *= 128) {
      const byte = this.#bytes[this.at]
      if (byte === undefined || this.at >= this.#end) break
      this.at++
      value += byte % 128 * weight
      if (byte >= 128) continue
      if ((byte === 0 && weight > 1) || !Number.isSafeInteger(value)) break
      return value
    }
    this.isDamaged = true
    return 0
  }

  time(): number {
    const start = this.at
    this.#pass(timeBytes)
    return timeAt(this.#bytes, start)
  }

  text(): string {
    try {
      return Text.decode(this.take(this.number()))
    } catch {
      this.isDamaged = true
      return ""
    }
  }

  texts(): ReadonlyArray<string> {
    const count = this.number()
    const texts: Array<string> = []
    while (texts.length < count && !this.isDamaged) texts.push(this.text())
    return texts
  }

  #pass(size: number): void {
    if (size > this.#end - this.at) this.isDamaged = true
    this.at += size
  }
}

/** The marks of an entry, and where its command begins; undefined without one. */
export interface Found extends Omit<Marks, "command"> {
  readonly start?: number
}

/**
 * Reads the entry whose bytes behind its kind are those from `at` to `end`. Returns undefined if they are invalid.
 * Every node does this for every command of others, so it makes no view of the command.
 */
export const find = (bytes: Uint8Array, at: number, end: number): Found | undefined => {
  const present = at < end ? bytes[at] ?? 0 : 0
  if (!isPossible(present)) return undefined
  const has = (flag: number) => (present & flag) !== 0
  const reader = new Reader(bytes, at + 1, end)
  // Conditional spreads would take longer than all the rest.
  const found: { -readonly [K in keyof Found]: Found[K] } = {}
  if (has(flags.time)) found.time = reader.time()
  if (has(flags.numbered)) found.numbered = { session: reader.number(), number: reader.number() }
  if (has(flags.withdrawn)) found.isWithdrawn = true
  if (has(flags.key)) found.key = reader.take(keyBytes)
  if (has(flags.agreed)) found.agreed = reader.texts()
  if (has(flags.command)) found.start = reader.at
  else if (reader.at !== end) return undefined
  return reader.isDamaged ? undefined : found
}

/** Returns where a number ends that stands at `at`; 0 if another one stands there. */
const endOfNumber = (bytes: Uint8Array, at: number, value: number): number => {
  let place = at
  let rest = value
  for (; rest >= 128; rest = Math.floor(rest / 128)) if (bytes[place++] !== rest % 128 + 128) return 0
  return bytes[place] === rest ? place + 1 : 0
}

/**
 * Returns where the command begins, if the entry has this number of this session and no other marks. Otherwise `find`
 * must read it. Most commands of others follow one of the same session, and this takes a third as long for them.
 */
export const findNumbered = (bytes: Uint8Array, at: number, end: number, session: Index, number: number) => {
  const middle = bytes[at] === (flags.numbered | flags.command) ? endOfNumber(bytes, at + 1, session) : 0
  const start = middle === 0 ? 0 : endOfNumber(bytes, middle, number)
  return start === 0 || start > end ? undefined : start
}

/** Does the same as `find` for the bytes behind the kind of an entry, and returns the command as a view of them. */
export const decode = (payload: Uint8Array): Marks | undefined => {
  const found = find(payload, 0, payload.length)
  if (found?.start === undefined) return found
  const { start, ...marks } = found
  return { ...marks, command: payload.subarray(start) }
}

/** The entries of all pieces, in order. */
export const join = (pieces: ReadonlyArray<Rows>): Rows => {
  const [one] = pieces
  if (one !== undefined && pieces.length === 1) return one
  const bytes = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.bytes.length, 0))
  const ends: Array<number> = []
  let start = 0
  for (const piece of pieces) {
    bytes.set(piece.bytes, start)
    for (const end of piece.ends) ends.push(start + end)
    start += piece.bytes.length
  }
  return { bytes, ends }
}

/** The bytes of each entry. */
export const split = ({ bytes, ends }: Rows): ReadonlyArray<Uint8Array> =>
  ends.map((end, place) => bytes.subarray(ends[place - 1] ?? 0, end))

/**
 * Returns the same entries, with the time in the first one. That one may be a plain command or have marks. If it has a
 * time already, from an earlier attempt, it stays as it is.
 */
export const stamp = (rows: Rows, time: number): Rows => {
  const { bytes, ends } = rows
  const isMarked = bytes[0] === kind
  if (isMarked && ((bytes[1] ?? 0) & flags.time) !== 0) return rows
  // A plain command also gets its flags.
  const more = isMarked ? timeBytes : timeBytes + 1
  const stamped = new Uint8Array(bytes.length + more)
  // Before the rest, which replaces what stood before the command. A view of the command would take longer.
  stamped.set(bytes, more)
  stamped[0] = kind
  stamped[1] = isMarked ? (bytes[1] ?? 0) | flags.time : flags.time | flags.command
  putTime(stamped, 2, time)
  return { bytes: stamped, ends: ends.map((end) => end + more) }
}
