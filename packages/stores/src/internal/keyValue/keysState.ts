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

const Stored = Struct({ ...Value.fields, until: optionalKey(Finite) })

export const KeysState = SortedMap.schema(Union([Text, Tuple([Finite, Text])]), Stored)
export type KeysState = typeof KeysState.Type

export const initial: KeysState = SortedMap.empty()

/** The lower bound of the expiry entries, which sorts after every string key. */
const expiryIndexStart: ReadonlyArray<never> = []

const expiryMarker: Value = { text: "", isBinary: false }

export const find = (state: KeysState, key: string): Value | undefined => {
  const stored = Option.getOrUndefined(SortedMap.get(state, key))
  return stored && { text: stored.text, isBinary: stored.isBinary }
}

const withoutExpiry = (state: KeysState, key: string): KeysState => {
  const until = Option.getOrUndefined(SortedMap.get(state, key))?.until
  return until === undefined ? state : SortedMap.remove(state, [until, key])
}

export const remove = (state: KeysState, key: string): KeysState => SortedMap.remove(withoutExpiry(state, key), key)

export const set = (state: KeysState, key: string, value: Value): KeysState =>
  SortedMap.set(withoutExpiry(state, key), key, value)

/** Sets a value that expires at time `until`. */
export const setUntil = (state: KeysState, key: string, value: Value, until: number): KeysState =>
  SortedMap.set(SortedMap.set(withoutExpiry(state, key), key, { ...value, until }), [until, key], expiryMarker)

export const size = (state: KeysState): number => SortedMap.countBefore(state, expiryIndexStart)

/** The keys from `first` onward, in order. */
export function* names(state: KeysState, first = ""): Generator<string, void> {
  for (const [key] of SortedMap.range(state, { from: first, to: expiryIndexStart })) {
    if (typeof key === "string") yield key
  }
}

/** Removes up to `limit` values whose keys start with `prefix`. */
export const clear = (state: KeysState, prefix: string, limit = Number.POSITIVE_INFINITY): KeysState => {
  if (prefix === "" && limit >= size(state)) return initial
  let next = state
  let left = limit
  for (const key of names(state, prefix)) {
    if (!key.startsWith(prefix) || left-- <= 0) break
    next = remove(next, key)
  }
  return next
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
