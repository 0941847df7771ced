/**
 * Converts an operator's range to the keys of a tree. An index is a function and has no schema, so the stored keys show
 * whether `2030` means a string or a number.
 */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import type * as Schema from "effect/Schema"
import { tryOr } from "../service/resourceErrors.ts"
import type * as Btree from "../sortedMap/btree.ts"
import { compare, endOf, type Key } from "../sortedMap/keyOrder.ts"
import { type Bounds, Walk } from "../sortedMap/walk.ts"
import { reject, type StateRequest } from "./contract.ts"
import { quote } from "./statePath.ts"
import { isKey } from "./stateTree.ts"

type Tree = Btree.Node<Key, unknown>

/** A date without a zone is in UTC, wherever the node runs. */
const millisOf = (text: string): number | undefined =>
  /^\d{4}-\d\d-\d\d/.test(text)
    ? Option.getOrUndefined(Option.map(DateTime.make(text), DateTime.toEpochMillis))
    : undefined

const elementLike = (sample: Key | undefined, given: Schema.Json): Key => {
  const text = typeof given === "string" ? given : JSON.stringify(given)
  if (sample === undefined || typeof sample === "string") return text
  if (typeof sample === "bigint" && /^-?\d{1,1000}$/.test(text)) return BigInt(text)
  const parsed = millisOf(text) ?? tryOr<unknown>(() => JSON.parse(text), undefined)
  if (isKey(parsed) && typeof parsed === typeof sample) return parsed
  const type = typeof sample === "object" ? "tuple" : typeof sample
  return reject(
    "Invalid",
    `the bound ${quote(given)} must be a ${type}${type === "number" ? " or an ISO 8601 date" : ""}`
  )
}

/** The element that follows `start` in the nearest stored key. */
const sampleAfter = (tree: Tree, start: ReadonlyArray<Key>): Key | undefined => {
  const walk = new Walk(tree, { from: [...start, false], to: endOf(start), isBackwards: false })
  const key = walk.advance() ? walk.key : tree.keys[0]
  return typeof key === "object" ? key[start.length] : undefined
}

const toKey = (tree: Tree, elements: ReadonlyArray<Schema.Json> = []): Key | undefined => {
  const [[sample], [first]] = [tree.keys, elements]
  if (first === undefined || sample === undefined) return undefined
  if (typeof sample !== "object") {
    return elements.length === 1
      ? elementLike(sample, first)
      : reject("Invalid", "these keys are not tuples, so a bound has one element")
  }
  const key: Array<Key> = []
  for (const given of elements) key.push(elementLike(sampleAfter(tree, key), given))
  return key
}

export const boundsOf = (tree: Tree, request: StateRequest): Bounds => {
  const [prefix, from, to] = [request.prefix, request.from, request.to].map((bound) => toKey(tree, bound))
  if (prefix !== undefined && typeof prefix !== "string" && typeof prefix !== "object") {
    return reject("Invalid", "only strings and tuples have a prefix. Give a start and an end instead")
  }
  // `false` is the least key, and arrays are the greatest.
  const [start, end] = [prefix ?? false, endOf(prefix ?? [])]
  if ([from, to].some((bound) => bound !== undefined && (compare(bound, start) < 0 || compare(bound, end) >= 0))) {
    return reject("Invalid", "the start and the end must start with the prefix, so repeat its elements in them")
  }
  return { from: from ?? start, to: to ?? end, isBackwards: request.isBackwards ?? false }
}
