/**
 * The state of the `Keys` service: values by key, and an expiry index.
 *
 * Both share one map. Each value with a TTL has an index entry, `[time, key]`, which sorts after all string keys. If no
 * value has a TTL, the state has the same format as in older versions.
 */
import { EncodedText } from "effect-raft/shared/EncodedText"
import * as SortedMap from "effect-raft/SortedMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const { Boolean: Flag, Finite, optionalKey, String: Text, Struct, Tuple, Union } = Schema

/** Bytes are stored as base64. */
export const Value = Struct({ text: EncodedText, isBinary: Flag })
export type Value = typeof Value.Type

/** For `isOwn`, see `cacheEntries.ts`. */
const Stored = Struct({ ...Value.fields, until: optionalKey(Finite), isOwn: optionalKey(Flag) })
export type Stored = typeof Stored.Type

export const KeysState = SortedMap.schema(Union([Text, Tuple([Finite, Text])]), Stored)
export type KeysState = typeof KeysState.Type

export const initial: KeysState = SortedMap.empty()

/** The lower bound of the expiry entries, which sorts after every string key. */
const expiryIndexStart: ReadonlyArray<never> = []

const expiryMarker: Value = { text: "", isBinary: false }

/** The prefix of the keys that `KeyValueStore` neither lists nor accepts. */
export const reserved = "\u0000effect-raft/"

/** The first string after those that start with `reserved`. */
const afterReserved = "\u0000effect-raft0"

export const stored = (state: KeysState, key: string): Stored | undefined =>
  Option.getOrUndefined(SortedMap.get(state, key))

export const find = (state: KeysState, key: string): Value | undefined => {
  const found = stored(state, key)
  return found && { text: found.text, isBinary: found.isBinary }
}

const withoutExpiry = (state: KeysState, key: string): KeysState => {
  const until = stored(state, key)?.until
  return until === undefined ? state : SortedMap.remove(state, [until, key])
}

export const remove = (state: KeysState, key: string): KeysState => SortedMap.remove(withoutExpiry(state, key), key)

/** Sets a value, which expires at the time `until` if that is given. */
export const set = (state: KeysState, key: string, value: Stored, until?: number): KeysState =>
  until === undefined
    ? SortedMap.set(withoutExpiry(state, key), key, value)
    : SortedMap.set(SortedMap.set(withoutExpiry(state, key), key, { ...value, until }), [until, key], expiryMarker)

/** The number of keys that are not reserved. */
export const size = (state: KeysState): number =>
  SortedMap.countBefore(state, expiryIndexStart) - SortedMap.countBefore(state, afterReserved) +
  SortedMap.countBefore(state, reserved)

/** The keys from `first` onward, in order. */
export function* allNames(state: KeysState, first: string, end?: string): Generator<string, void> {
  for (const [key] of SortedMap.range(state, { from: first, to: end ?? expiryIndexStart })) {
    if (typeof key === "string") yield key
  }
}

/** Like `allNames`, without the reserved keys. */
export function* names(state: KeysState, first: string): Generator<string, void> {
  if (first < reserved) yield* allNames(state, first, reserved)
  yield* allNames(state, first < afterReserved ? afterReserved : first)
}

export const due = (state: KeysState): number => {
  for (const [[until]] of SortedMap.range(state, { from: expiryIndexStart })) return Number(until)
  return Number.POSITIVE_INFINITY
}

/** The maximum number of values expired per sweep. The rest expire a second later, or with the next command. */
const sweepSize = 1000

export const onDue = (state: KeysState, now: number): KeysState => {
  let next = state
  let left = sweepSize
  for (const [key] of SortedMap.range(state, { from: expiryIndexStart, to: [now + 1] })) {
    if (typeof key === "string" || left-- === 0) break
    next = remove(next, key[1])
  }
  return next
}
