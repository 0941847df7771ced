/**
 * A checksum of the difference between two values, whose cost depends on the size of that difference.
 *
 * The checksum of a value is the sum of the hashes of its leaves, each with its path. The parts that two values share
 * cancel out, and are skipped. The result therefore depends only on the two contents: not on the shape of a tree, and
 * not on which rows a handler has copied. It ignores the order of a record, a `Map` and a `Set`.
 */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import { mix, mixText, seed } from "../../primitives/mix.ts"
import { isObject } from "../../schema/ast/shape.ts"
import type { Key } from "../../sortedMap/keyOrder.ts"
import { empty, SortedMap } from "../../sortedMap/sortedMap.ts"
import { newLeaves } from "../normalize/collectionDiff.ts"
import { ofArrays } from "./arrayDelta.ts"
import { contentOf, fieldNamesOf } from "./deltaContent.ts"
import { absent, ofPrimitive, ofPrimitives } from "./primitiveDelta.ts"
import { ofTrees } from "./sortedDelta.ts"

/** Stored checksums are compared only within one version, so raise it whenever any result changes. */
export const version = 1

type Fields = Readonly<Record<string, unknown>>
type Sorted = SortedMap<Key, unknown>
type Hashed = HashMap.HashMap<unknown, unknown>
type Native = ReadonlyMap<unknown, unknown>

const fieldOf = (fields: Fields, name: string): unknown => Object.hasOwn(fields, name) ? fields[name] : absent

const ofFields = (before: Fields, after: Fields, path: number): number => {
  const oldNames = Object.keys(before)
  let sum = 0
  let shared = 0
  for (const name of Object.keys(after)) {
    const old = oldNames[shared] === name ? before[name] : fieldOf(before, name)
    if (old !== absent) shared++
    const value = after[name]
    if (!Object.is(old, value)) sum = sum + delta(old, value, mixText(path, name)) | 0
  }
  if (shared === oldNames.length) return sum
  for (const name of oldNames) {
    if (!Object.hasOwn(after, name)) sum = sum + delta(before[name], absent, mixText(path, name)) | 0
  }
  return sum
}

/** Compares two instances of one class without copying their fields. */
const ofInstances = (before: Fields, after: Fields, names: ReadonlyArray<string>, path: number): number => {
  let sum = 0
  for (const name of names) {
    const old = fieldOf(before, name)
    const value = fieldOf(after, name)
    if (!Object.is(old, value)) sum = sum + delta(old, value, mixText(path, name)) | 0
  }
  return sum
}

/** An inserted struct has no fields to compare with. */
const ofNewFields = (fields: Fields, path: number): number => {
  let sum = 0
  for (const name of Object.keys(fields)) sum = sum + delta(absent, fields[name], mixText(path, name)) | 0
  return sum
}

const ofEntry = (key: unknown, before: unknown, after: unknown, path: number): number =>
  Object.is(before, after) ? 0 : delta(before, after, mix(path, delta(absent, key)))

const ofSorted = (before: Sorted, after: Sorted, path: number): number =>
  ofTrees(before.root, after.root, path, ofEntry)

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
  if (Array.isArray(after)) return Array.isArray(before) ? ofArrays(before, after, path, delta) : undefined
  if (after instanceof SortedMap) return before instanceof SortedMap ? ofSorted(before, after, path) : undefined
  if (after instanceof Map) return before instanceof Map ? ofNative(before, after, path) : undefined
  return !isFields(before) && HashMap.isHashMap(before) && HashMap.isHashMap(after)
    ? ofHashed(before, after, path)
    : undefined
}

/** The kind of a content counts too, so that an empty collection differs from an absent one. */
const ofWhole = (content: unknown, path: number): number => {
  if (!isObject(content)) return ofPrimitive(content, path)
  if (isFields(content)) return mix(path, -1) + ofNewFields(content, path)
  if (Array.isArray(content)) return mix(path, -2) + ofArrays([], content, path, delta)
  if (content instanceof SortedMap) return mix(path, -3) + ofSorted(empty(), content, path)
  if (content instanceof Map) return mix(path, -4) + ofNative(new Map(), content, path)
  return HashMap.isHashMap(content) ? mix(path, -5) + ofHashed(HashMap.empty(), content, path) : 0
}

/** The common case: a struct, a row or a table has replaced another. Returns undefined for any other pair. */
const ofSameType = (before: object, after: object, path: number): number | undefined => {
  const prototype = Reflect.getPrototypeOf(after)
  if (prototype === null || prototype !== Reflect.getPrototypeOf(before)) return undefined
  if (prototype === Object.prototype) return ofFields(Object(before), Object(after), path)
  if (before instanceof SortedMap && after instanceof SortedMap) return ofSorted(before, after, path)
  const names = fieldNamesOf(prototype)
  return names === null ? undefined : ofInstances(Object(before), Object(after), names, path)
}

const ofContents = (old: unknown, content: unknown, path: number): number =>
  (isObject(old) && isObject(content) ? ofSameKind(old, content, path) : undefined) ??
    ofWhole(content, path) - ofWhole(old, path) | 0

/** Returns 0 if the values have the same content, and otherwise almost certainly another 32-bit number. */
export const delta = (before: unknown, after: unknown, path = seed): number => {
  if (Object.is(before, after)) return 0
  if (!isObject(before)) {
    return isObject(after) ? ofContents(before, contentOf(after), path) : ofPrimitives(before, after, path)
  }
  if (!isObject(after)) return ofContents(contentOf(before), after, path)
  return ofSameType(before, after, path) ?? ofContents(contentOf(before), contentOf(after), path)
}
