/**
 * The `delta` of two arrays. The checksum of an array is a polynomial whose coefficients are those of its elements.
 * Removing one element moves all later ones, so an array that has shifted keeps the checksums of its elements.
 *
 * The loops run on copies, because V8 copies a frozen array many times faster than it reads the elements.
 */
import { mix } from "../../primitives/mix.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { finder } from "../../sortedMap/arrayDiff.ts"
import { absent } from "./primitiveDelta.ts"

type Elements = ReadonlyArray<unknown>
type Delta = (before: unknown, after: unknown, path: number) => number

interface Sums {
  readonly path: number
  /** A handler may have changed the elements in place before they were frozen. */
  readonly isFrozen: boolean
  readonly elements: Elements
  readonly ofElements: ReadonlyArray<number>
  readonly total: number
  /** The array from which these checksums derive, until it is forgotten. */
  source: Elements | undefined
}

const elementSums = new WeakMap<Elements, Sums>()

/** An array has shifted if more positions than this hold another element, or if an object has moved. */
const maxReplaced = 8

/** The powers of a number that is 5 modulo 8 repeat as late as possible. */
const baseOf = (path: number): number => path << 3 | 5

const polynomial = (coefficients: ReadonlyArray<number>, base: number): number => {
  let sum = 0
  for (let index = coefficients.length - 1; index >= 0; index--) {
    sum = Math.imul(sum, base) + (coefficients[index] ?? 0) | 0
  }
  return sum
}

/** Comparing a moved element with the one that it replaces would visit all of both, and they may hold whole tables. */
const hasMoved = (element: unknown, other: Elements): boolean => isObject(element) && other.includes(element)

/** Returns undefined if the array has shifted. */
const byPosition = (before: Elements, after: Elements, path: number, delta: Delta): number | undefined => {
  const base = baseOf(path)
  const common = Math.min(before.length, after.length)
  let sum = 0
  if (hasMoved(before[common], after) || hasMoved(after[common], before)) return undefined
  for (let index = before.length - 1; index >= common; index--) {
    sum = Math.imul(sum, base) + delta(before[index], absent, path) | 0
  }
  for (let index = after.length - 1; index >= common; index--) {
    sum = Math.imul(sum, base) + delta(absent, after[index], path) | 0
  }
  for (let index = common - 1, replaced = 0; index >= 0; index--) {
    sum = Math.imul(sum, base)
    if (before[index] === after[index]) continue
    if (++replaced > maxReplaced || hasMoved(after[index], before)) return undefined
    sum = sum + delta(before[index], after[index], path) | 0
  }
  return sum
}

type Previous = Pick<Sums, "elements" | "ofElements">

const nothing: Previous = { elements: [], ofElements: [] }

/** Copies the checksums while the elements from `index` on are those from `old` on. Returns their number. */
const copyRun = (previous: Previous, old: number, elements: Elements, index: number, sums: Array<number>): number => {
  const { elements: before, ofElements: known } = previous
  const max = Math.min(before.length - old, elements.length - index)
  let count = 0
  for (; count < max && Object.is(before[old + count], elements[index + count]); count++) {
    sums[index + count] = known[old + count] ?? 0
  }
  return count
}

/** Derives each checksum from that of the same element in the previous array, or of the element that it replaces. */
const sumsOf = (array: Elements, previous: Previous, path: number, delta: Delta): Sums => {
  const { elements: before, ofElements: known } = previous
  const elements = [...array]
  const ofElements = Array<number>(elements.length)
  const indexOf = finder(before)
  for (let index = 0, old = 0;; index++, old++) {
    const shared = copyRun(previous, old, elements, index, ofElements)
    index += shared
    old += shared
    if (index === elements.length) break
    const element = elements[index]
    const isPastEnd = old >= before.length
    // Hashing a few appended elements is faster than a search.
    const isAppended = isPastEnd &&
      (before.length === 0 || (elements.length - index <= maxReplaced && !hasMoved(element, before)))
    const found = isAppended ? -1 : indexOf(element, old)
    if (found >= 0) ofElements[index] = known[old = found] ?? 0
    else ofElements[index] = (known[old] ?? 0) + delta(isPastEnd ? absent : before[old], element, path) | 0
  }
  const total = polynomial(ofElements, baseOf(path))
  const sums = { path, isFrozen: Object.isFrozen(array), elements, ofElements, total, source: undefined }
  elementSums.set(array, sums)
  return sums
}

const knownSums = (array: Elements, path: number): Sums | undefined => {
  const sums = elementSums.get(array)
  const isCurrent = sums?.path === path && sums.elements.length === array.length
  return isCurrent && sums.isFrozen === Object.isFrozen(array) ? sums : undefined
}

export const ofArrays = (before: Elements, after: Elements, outerPath: number, delta: Delta): number => {
  // Each level of nested arrays needs a base of its own. Otherwise a matrix would equal its transpose.
  const path = mix(outerPath, -6)
  const cached = knownSums(before, path)
  const sum = cached === undefined ? byPosition([...before], [...after], path, delta) : undefined
  if (sum !== undefined) return sum
  const old = cached ?? sumsOf(before, nothing, path, delta)
  // The garbage collector is slow to drop the entries of a `WeakMap`. `before` stays, because a trial reuses it.
  if (old.source !== undefined) elementSums.delete(old.source)
  old.source = undefined
  const sums = sumsOf(after, old, path, delta)
  sums.source = before
  return sums.total - old.total | 0
}
