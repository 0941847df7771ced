/**
 * A checksum of the difference between two values, whose cost depends on the size of that difference.
 *
 * The checksum of a value is the sum of the hashes of its leaves, each with its path. The parts that two values share
 * cancel out, and are skipped. The result therefore depends only on the two contents: not on the shape of a tree, and
 * not on which rows a handler has copied. It ignores the order of a record, a `Map` and a `Set`.
 */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import { isObject } from "../../schema/ast/shape.ts"
import { finder } from "../../sortedMap/arrayDiff.ts"
import type { Key } from "../../sortedMap/keyOrder.ts"
import { newEntries } from "../../sortedMap/mapDiff.ts"
import { empty, SortedMap } from "../../sortedMap/sortedMap.ts"
import { newLeaves } from "../normalize/collectionDiff.ts"
import { contentOf } from "./deltaContent.ts"
import { mix, mixNumber, mixText } from "./mix.ts"

/** Stored checksums are compared only within one version, so raise it whenever any result changes. */
export const version = 1

/** Stands for a value that does not exist. Its checksum is 0. */
export const absent = Symbol.for("effect-raft/absent")

type Fields = Readonly<Record<string, unknown>>
type Elements = ReadonlyArray<unknown>
type Sorted = SortedMap<Key, unknown>
type Hashed = HashMap.HashMap<unknown, unknown>
type Native = ReadonlyMap<unknown, unknown>

const ofPrimitive = (value: unknown, path: number): number => {
  if (typeof value === "number") return mixNumber(path, value)
  if (typeof value === "string") return mixText(path, value)
  return value === absent ? 0 : mixText(mixText(path, typeof value), typeof value === "function" ? "" : String(value))
}

const ofFields = (before: Fields, after: Fields, path: number): number => {
  let sum = 0
  let shared = 0
  for (const name of Object.keys(after)) {
    const old = Object.hasOwn(before, name) ? before[name] : absent
    if (old !== absent) shared++
    if (!Object.is(old, after[name])) sum = sum + delta(old, after[name], mixText(path, name)) | 0
  }
  const names = Object.keys(before)
  if (shared === names.length) return sum
  for (const name of names) {
    if (!Object.hasOwn(after, name)) sum = sum + delta(before[name], absent, mixText(path, name)) | 0
  }
  return sum
}

/** Removing one element moves all later ones, so a long array keeps the checksums of its elements. */
const elementSums = new WeakMap<Elements, Int32Array>()

const minCachedLength = 32

/** Derives each checksum from that of the same element in `before`, or of the element that it replaces. */
const sumsOf = (after: Elements, before: Elements, known: Int32Array): Int32Array => {
  const sums = new Int32Array(after.length)
  const indexOf = finder(before)
  for (let index = 0, old = 0; index < after.length; index++, old++) {
    const element = after[index]
    const found = Object.is(before[old], element) || !isObject(element) ? old : indexOf(element, old)
    if (found >= 0) old = found
    sums[index] = (known[old] ?? 0) + delta(old < before.length ? before[old] : absent, element)
  }
  elementSums.set(after, sums)
  return sums
}

/** An element's checksum is weighted by its position. */
const ofArrays = (before: Elements, after: Elements, path: number): number => {
  const isLong = Math.min(before.length, after.length) >= minCachedLength
  const known = isLong ? elementSums.get(before) ?? sumsOf(before, [], new Int32Array()) : undefined
  const sums = known && sumsOf(after, before, known)
  let sum = 0
  for (let index = Math.max(before.length, after.length) - 1; index >= 0; index--) {
    const change = known === undefined || sums === undefined
      ? delta(index < before.length ? before[index] : absent, index < after.length ? after[index] : absent)
      : (sums[index] ?? 0) - (known[index] ?? 0) | 0
    if (change !== 0) sum = sum + Math.imul(change, mix(path, index) | 1) | 0
  }
  return sum
}

/** The keys 0 and -0 are the same key. */
const ofEntry = (key: unknown, before: unknown, after: unknown, path: number): number =>
  Object.is(before, after) ? 0 : delta(before, after, mix(path, delta(absent, key === 0 ? 0 : key)))

const ofSorted = (before: Sorted, after: Sorted, path: number): number => {
  let sum = 0
  let size = before.size
  for (const [old, [key, value]] of newEntries(before.root, after.root)) {
    if (old === undefined) size++
    sum = sum + ofEntry(key, old === undefined ? absent : old[1], value, path) | 0
  }
  if (size === after.size) return sum
  for (const [kept, [key, value]] of newEntries(after.root, before.root)) {
    if (kept === undefined) sum = sum + ofEntry(key, value, absent, path) | 0
  }
  return sum
}

const ofHashed = (before: Hashed, after: Hashed, path: number): number => {
  let sum = 0
  let size = HashMap.size(before)
  for (const { key, replaced, value } of newLeaves(before, after)) {
    const old = replaced === undefined ? Option.getOrElse(HashMap.get(before, key), () => absent) : replaced.value
    if (old === absent) size++
    sum = sum + ofEntry(key, old, value, path) | 0
  }
  if (size === HashMap.size(after)) return sum
  for (const { key, value } of newLeaves(after, before)) {
    if (!HashMap.has(after, key)) sum = sum + ofEntry(key, value, absent, path) | 0
  }
  return sum
}

const ofNative = (before: Native, after: Native, path: number): number => {
  let sum = 0
  for (const [key, value] of after) {
    sum = sum + ofEntry(key, before.has(key) ? before.get(key) : absent, value, path) | 0
  }
  for (const [key, value] of before) if (!after.has(key)) sum = sum + ofEntry(key, value, absent, path) | 0
  return sum
}

const isFields = (content: unknown): content is Fields =>
  isObject(content) && Object.getPrototypeOf(content) === Object.prototype

/** Returns undefined unless both contents are of the same kind. */
const ofSameKind = (before: unknown, after: unknown, path: number): number | undefined => {
  if (isFields(after)) return isFields(before) ? ofFields(before, after, path) : undefined
  if (Array.isArray(after)) return Array.isArray(before) ? ofArrays(before, after, path) : undefined
  if (after instanceof SortedMap) return before instanceof SortedMap ? ofSorted(before, after, path) : undefined
  if (after instanceof Map) return before instanceof Map ? ofNative(before, after, path) : undefined
  return !isFields(before) && HashMap.isHashMap(before) && HashMap.isHashMap(after)
    ? ofHashed(before, after, path)
    : undefined
}

/** The kind of a content counts too, so that an empty collection differs from an absent one. */
const ofWhole = (content: unknown, path: number): number => {
  if (!isObject(content)) return ofPrimitive(content, path)
  if (isFields(content)) return mix(path, -1) + ofFields({}, content, path)
  if (Array.isArray(content)) return mix(path, -2) + ofArrays([], content, path)
  if (content instanceof SortedMap) return mix(path, -3) + ofSorted(empty(), content, path)
  if (content instanceof Map) return mix(path, -4) + ofNative(new Map(), content, path)
  return HashMap.isHashMap(content) ? mix(path, -5) + ofHashed(HashMap.empty(), content, path) : 0
}

/** Returns 0 if the values have the same content, and otherwise almost certainly another 32-bit number. */
export const delta = (before: unknown, after: unknown, path = 1): number => {
  if (Object.is(before, after)) return 0
  const old = isObject(before) ? contentOf(before) : before
  const content = isObject(after) ? contentOf(after) : after
  const shared = isObject(old) && isObject(content) ? ofSameKind(old, content, path) : undefined
  return shared ?? ofWhole(content, path) - ofWhole(old, path) | 0
}
