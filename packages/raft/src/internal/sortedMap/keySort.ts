/**
 * Sorts keys in small steps.
 *
 * Comparing two tuples reads at least six objects that are scattered over the heap, and waiting for that memory would
 * take most of a restore. So keys are sorted by one numeric digit at a time, and only those that tie by the next.
 */
import { compare, type Key } from "./keyOrder.ts"

/** Work that pauses every few milliseconds, so that a restore can let other fibers run. */
export type Steps<A> = Generator<"pause", A, void>

/** The number of keys that are read between two pauses. */
export const stepSize = 2048

/** Comparing whole keys is faster for this few, and for strings whose common prefix is this long. */
const fewKeys = 6
const longPrefix = 48

/** Reading a key costs about as much as comparing this many digits. */
const keyCost = 16

/** A digit has three UTF-16 code units, each plus one. Zeros follow the end of the string. */
const digitLength = 3
const base = 0x10001
const unitOf = (text: string, at: number): number => at < text.length ? text.charCodeAt(at) + 1 : 0

/** Returns NaN for an element that has no digits, such as a bigint. */
const digitOf = (element: Key | undefined, offset: number): number => {
  if (typeof element === "number" || typeof element === "boolean") return Number(element)
  if (typeof element !== "string") return Number.NaN
  return (unitOf(element, offset) * base + unitOf(element, offset + 1)) * base + unitOf(element, offset + 2)
}

const elementOf = (key: Key, column: number): Key | undefined =>
  Array.isArray(key) ? key[column] : column === 0 ? key : undefined

/** Adjacent keys that are equal before the element `column`, and in the first `offset` code units of that element. */
interface Group {
  readonly from: number
  readonly to: number
  readonly column: number
  readonly offset: number
}

/** The index of each key in the input, and its current digit. */
interface Rows {
  readonly order: Uint32Array
  readonly digits: Float64Array
}

const makeRows = (length: number): Rows => ({ order: new Uint32Array(length), digits: new Float64Array(length) })

// The casts are safe, because every index is within the bounds of its array.
class Sorter {
  private readonly keys: ReadonlyArray<Key>
  private readonly rows: Rows
  /** Holds the left run during a merge. */
  private readonly spare: Rows
  private readonly pending: Array<Group>
  private work = 0

  constructor(keys: ReadonlyArray<Key>) {
    this.keys = keys
    this.rows = makeRows(keys.length)
    this.spare = makeRows(keys.length)
    this.pending = [{ from: 0, to: keys.length, column: 0, offset: 0 }]
    for (let at = 0; at < keys.length; at++) this.rows.order[at] = at
  }

  *sort(): Steps<Uint32Array> {
    for (let group = this.pending.pop(); group !== undefined; group = this.pending.pop()) {
      const hasDigits = group.to - group.from > fewKeys && group.offset < longPrefix && (yield* this.readDigits(group))
      yield* this.mergeSort(group, hasDigits)
      if (hasDigits) yield* this.findTies(group)
    }
    return this.rows.order
  }

  private keyAt(at: number): Key {
    return this.keys[this.rows.order[at] as number] as Key
  }

  private isPauseDue(cost: number): boolean {
    this.work = this.work < stepSize * keyCost ? this.work + cost : 0
    return this.work === 0
  }

  /** Returns false unless all keys have a digit of the same type. */
  private *readDigits({ column, from, offset, to }: Group): Steps<boolean> {
    const first = this.keyAt(from)
    const [isArray, type] = [typeof first === "object", typeof elementOf(first, column)]
    for (let at = from; at < to; at++) {
      const key = this.keyAt(at)
      const element = elementOf(key, column)
      const digit = digitOf(element, offset)
      if (Number.isNaN(digit) || typeof element !== type || (typeof key === "object") !== isArray) return false
      this.rows.digits[at] = digit
      if (this.isPauseDue(keyCost)) yield "pause"
    }
    return true
  }

  private *findTies({ column, from, offset, to }: Group): Steps<void> {
    const { digits } = this.rows
    const isString = typeof elementOf(this.keyAt(from), column) === "string"
    for (let start = from, end = from; start < to; start = end) {
      const digit = digits[start] as number
      while (end < to && digits[end] === digit) end++
      if (end - start > 1) {
        const continues = isString && digit % base !== 0
        const [nextColumn, nextOffset] = continues ? [column, offset + digitLength] : [column + 1, 0]
        this.pending.push({ from: start, to: end, column: nextColumn, offset: nextOffset })
      }
      if (this.isPauseDue(end - start)) yield "pause"
    }
  }

  /** Whether the row at `at` sorts before a row of `others`. */
  private isBefore(at: number, others: Rows, other: number, hasDigits: boolean): boolean {
    return hasDigits
      ? (this.rows.digits[at] as number) < (others.digits[other] as number)
      : compare(this.keyAt(at), this.keys[others.order[other] as number] as Key) < 0
  }

  /** Merges ever longer runs. It is stable, and takes linear time for rows that are in order. */
  private *mergeSort({ from, to }: Group, hasDigits: boolean): Steps<void> {
    const { rows, spare } = this
    const cost = hasDigits ? 1 : keyCost
    for (let width = 1; width < to - from; width *= 2) {
      for (let middle = from + width; middle < to; middle += 2 * width) {
        if (this.isPauseDue(cost)) yield "pause"
        if (!this.isBefore(middle, rows, middle - 1, hasDigits)) continue
        const end = Math.min(to, middle + width)
        for (let at = 0; at < width; at++) copy(rows, middle - width + at, spare, at)
        for (let left = 0, right = middle, at = middle - width; left < width; at++) {
          if (right < end && this.isBefore(right, spare, left, hasDigits)) copy(rows, right++, rows, at)
          else copy(spare, left++, rows, at)
          if (this.isPauseDue(cost)) yield "pause"
        }
      }
    }
  }
}

const copy = (source: Rows, from: number, target: Rows, to: number): void => {
  target.order[to] = source.order[from] as number
  target.digits[to] = source.digits[from] as number
}

/** Returns the indexes of the keys in key order. Equal keys keep their order. */
export const orderOf = (keys: ReadonlyArray<Key>): Steps<Uint32Array> => new Sorter(keys).sort()
