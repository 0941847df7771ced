/**
 * The `delta` of two arrays. The checksum of each element is weighted by its position. Removing one element moves all
 * later ones, so a long array that has shifted keeps the checksums of its elements.
 */
import { mix } from "../../primitives/mix.ts"
import { finder } from "../../sortedMap/arrayDiff.ts"
import { absent } from "./primitiveDelta.ts"

type Elements = ReadonlyArray<unknown>
type Delta = (before: unknown, after: unknown, path: number) => number

interface Sums {
  readonly path: number
  /** A handler may have changed the elements in place before they were frozen. */
  readonly isFrozen: boolean
  readonly ofElements: ReadonlyArray<number>
  readonly total: number
}

const elementSums = new WeakMap<Elements, Sums>()

/** An array has shifted if more positions than this hold another element. */
const maxReplaced = 8

const weighted = (sum: number, index: number, path: number): number => Math.imul(sum, mix(path, index) | 1)

/** Returns undefined if the array has shifted. */
const byPosition = (before: Elements, after: Elements, path: number, delta: Delta): number | undefined => {
  const common = Math.min(before.length, after.length)
  let replaced = 0
  let sum = 0
  for (let index = 0; index < common; index++) {
    if (Object.is(before[index], after[index])) continue
    if (++replaced > maxReplaced) return undefined
    sum = sum + weighted(delta(before[index], after[index], path), index, path) | 0
  }
  for (let index = common; index < before.length; index++) {
    sum = sum - weighted(delta(absent, before[index], path), index, path) | 0
  }
  for (let index = common; index < after.length; index++) {
    sum = sum + weighted(delta(absent, after[index], path), index, path) | 0
  }
  return sum
}

/** Derives each checksum from that of the same element in `before`, or of the element that it replaces. */
const sumsOf = (after: Elements, before: Elements, known: ReadonlyArray<number>, path: number, delta: Delta): Sums => {
  const ofElements = Array<number>(after.length)
  const indexOf = finder(before)
  let total = 0
  for (let index = 0, old = 0; index < after.length; index++, old++) {
    const element = after[index]
    const isNew = old >= before.length
    let sum: number
    if (!isNew && Object.is(before[old], element)) sum = known[old] ?? 0
    else {
      // Hashing a number is faster than searching for it.
      const found = typeof element === "number" || before.length === 0 ? -1 : indexOf(element, old)
      if (found >= 0) sum = known[old = found] ?? 0
      else sum = isNew ? delta(absent, element, path) : (known[old] ?? 0) + delta(before[old], element, path) | 0
    }
    ofElements[index] = sum
    total = total + weighted(sum, index, path) | 0
  }
  const sums = { path, isFrozen: Object.isFrozen(after), ofElements, total }
  elementSums.set(after, sums)
  return sums
}

const knownSums = (array: Elements, path: number): Sums | undefined => {
  const sums = array.length > maxReplaced ? elementSums.get(array) : undefined
  const isCurrent = sums?.path === path && sums.ofElements.length === array.length
  return isCurrent && sums.isFrozen === Object.isFrozen(array) ? sums : undefined
}

export const ofArrays = (before: Elements, after: Elements, outerPath: number, delta: Delta): number => {
  // Each level of nested arrays needs weights of its own. Otherwise a matrix would equal its transpose.
  const path = mix(outerPath, -6)
  const cached = knownSums(before, path)
  const sum = cached === undefined ? byPosition(before, after, path, delta) : undefined
  if (sum !== undefined) return sum
  const { ofElements, total } = cached ?? sumsOf(before, [], [], path, delta)
  return sumsOf(after, before, ofElements, path, delta).total - total | 0
}
