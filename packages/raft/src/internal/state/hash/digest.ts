/**
 * The running hash of `stateHash.ts`, and how lists, sets and fields are added to it.
 *
 * A large value is added in steps: a function that has used up its step returns the rest of its work. Generators would
 * cost several times as much as the hashing, because most values are small records.
 */
import { isObject } from "../../schema/ast/shape.ts"

/** The number of words after which a step ends. */
const wordsPerStep = 16 * 1024

const lowFactor = 0x9e3779b1 | 0
const highFactor = 0x85ebca6b | 0

const float = new DataView(new ArrayBuffer(8))

/** A primitive starts with the index of its type. */
const types = ["string", "number", "boolean", "object", "undefined", "bigint", "symbol", "function"]

/** A running 64-bit hash. It is not cryptographic. */
export class Digest {
  low = 1
  high = 2
  /** The words hashed in this step. */
  words = 0

  word(word: number): undefined {
    const low = Math.imul(this.low ^ word, lowFactor)
    const high = Math.imul(this.high + low | 0, highFactor)
    this.low = low ^ low >>> 15
    this.high = high ^ high >>> 13
    this.words++
  }

  /** Equals `word` for the length and each character, but keeps the hash in registers. */
  string(text: string): undefined {
    const { length } = text
    this.word(length)
    let { high, low } = this
    for (let index = 0; index < length; index++) {
      low = Math.imul(low ^ text.charCodeAt(index), lowFactor)
      high = Math.imul(high + low | 0, highFactor)
      low ^= low >>> 15
      high ^= high >>> 13
    }
    this.low = low
    this.high = high
    this.words += length
  }

  primitive(value: unknown): undefined {
    if (typeof value === "string") {
      this.word(0)
      this.string(value)
    } else if (typeof value === "number" && !Number.isNaN(value)) {
      float.setFloat64(0, value)
      this.word(1)
      this.word(float.getInt32(0))
      this.word(float.getInt32(4))
    } else {
      this.word(types.indexOf(typeof value))
      this.string(String(value))
    }
  }

  startList(): undefined {
    this.word(-1)
  }

  endList(length: number): undefined {
    this.word(-2 - length)
  }
}

/** The work that is left for the next step, if any. */
export type Rest = (() => Rest) | undefined

/** Adds an object to the digest. */
export type Visit = (value: object, digest: Digest) => Rest

/** Returns the visitor for an index or a field's name. */
type Visitors<Key> = (key: Key) => Visit

const endsStep = (rest: Rest, digest: Digest): boolean => rest !== undefined || digest.words >= wordsPerStep

/** Finishes `rest`, and then calls `next`. A closure in a caller would be paid for by every value, not every step. */
const after =
  <Args extends ReadonlyArray<unknown>>(rest: Rest, next: (...args: Args) => Rest, ...args: Args): Rest => () => {
    const left = rest?.()
    return left === undefined ? next(...args) : after(left, next, ...args)
  }

/** Adds values in order. */
export const ordered = (values: Iterable<unknown>, visitAt: Visitors<number>, digest: Digest): Rest => {
  digest.startList()
  return Array.isArray(values)
    ? elementsFrom(0, values, visitAt, digest)
    : iteratedFrom(0, values[Symbol.iterator](), visitAt, digest)
}

const elementsFrom = (
  start: number,
  values: ReadonlyArray<unknown>,
  visitAt: Visitors<number>,
  digest: Digest
): Rest => {
  for (let index = start; index < values.length; index++) {
    const value = values[index]
    const rest = isObject(value) ? visitAt(index)(value, digest) : digest.primitive(value)
    if (endsStep(rest, digest)) return after(rest, elementsFrom, index + 1, values, visitAt, digest)
  }
  return digest.endList(values.length)
}

const iteratedFrom = (
  start: number,
  values: Iterator<unknown, unknown>,
  visitAt: Visitors<number>,
  digest: Digest
): Rest => {
  for (let index = start;; index++) {
    const { done, value } = values.next()
    if (done === true) return digest.endList(index)
    const rest = isObject(value) ? visitAt(index)(value, digest) : digest.primitive(value)
    if (endsStep(rest, digest)) return after(rest, iteratedFrom, index + 1, values, visitAt, digest)
  }
}

/** Adds the list of the names of an object's fields, and then the list of their values. */
export const fields = (
  struct: object,
  names: ReadonlyArray<string>,
  visitOf: Visitors<string>,
  digest: Digest
): Rest => {
  digest.startList()
  const rest = namesFrom(0, names, digest)
  return rest === undefined
    ? valuesFrom(0, struct, names, visitOf, digest)
    : after(rest, valuesFrom, 0, struct, names, visitOf, digest)
}

const namesFrom = (start: number, names: ReadonlyArray<string>, digest: Digest): Rest => {
  for (let index = start; index < names.length; index++) {
    const rest = digest.primitive(names[index])
    if (endsStep(rest, digest)) return after(rest, namesFrom, index + 1, names, digest)
  }
  return digest.endList(names.length)
}

const valuesFrom = (
  start: number,
  struct: object,
  names: ReadonlyArray<string>,
  visitOf: Visitors<string>,
  digest: Digest
): Rest => {
  if (start === 0) digest.startList()
  // Indexing is faster than `Reflect.get`.
  const values: Readonly<Record<string, unknown>> = Object(struct)
  for (let index = start; index < names.length; index++) {
    const name = names[index] ?? ""
    const value = values[name]
    const rest = isObject(value) ? visitOf(name)(value, digest) : digest.primitive(value)
    if (endsStep(rest, digest)) return after(rest, valuesFrom, index + 1, struct, names, visitOf, digest)
  }
  return digest.endList(names.length)
}

/** Adds the sum of the values' hashes. Each value is hashed as a list of one. */
export const unordered = (values: Iterable<unknown>, visit: Visit, digest: Digest): Rest => {
  const { high, low } = digest
  const iterator = values[Symbol.iterator]()
  let lows = 0
  let highs = 0
  const endValue = (): undefined => {
    digest.endList(1)
    lows = lows + digest.low | 0
    highs = highs + digest.high | 0
  }
  const proceed = (): Rest => {
    for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
      digest.low = 1
      digest.high = 2
      digest.startList()
      const rest = isObject(next.value) ? visit(next.value, digest) : digest.primitive(next.value)
      if (endsStep(rest, digest)) return after(after(rest, endValue), proceed)
      endValue()
    }
    digest.low = low
    digest.high = high
    digest.string("unordered")
    digest.word(lows)
    return digest.word(highs)
  }
  return proceed()
}

const nothing = new Uint8Array(0)

/** Hashes a value. Yields an empty chunk whenever other fibers should run, and finally the hash. */
export function* inSteps(value: unknown, visitor: () => Visit): Generator<Uint8Array, void> {
  const digest = new Digest()
  for (let rest = ordered([value], visitor, digest); rest !== undefined; rest = rest()) {
    digest.words = 0
    yield nothing
  }
  const hash = new DataView(new ArrayBuffer(8))
  hash.setInt32(0, digest.low)
  hash.setInt32(4, digest.high)
  yield new Uint8Array(hash.buffer)
}
