/**
 * The values, by their keys, and when some of them end.
 *
 * Beside a value that ends stands an entry whose key is the time and the name of the value. These entries come behind
 * all others. So the state is what earlier releases have, as long as no value ends.
 */
import * as SortedMap from "effect-raft/SortedMap"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const { Boolean: Flag, Finite, optionalKey, String: Text, Struct, Tuple, Union } = Schema

/** Bytes are stored as base64. */
export const Value = Struct({ text: Text, isBinary: Flag })
export type Value = typeof Value.Type

const Stored = Struct({ ...Value.fields, until: optionalKey(Finite) })

export const KeysState = SortedMap.schema(Union([Text, Tuple([Finite, Text])]), Stored)
export type KeysState = typeof KeysState.Type

export const initial: KeysState = SortedMap.empty()

/** The first key that is no name. */
const behindNames: ReadonlyArray<never> = []

const end: Value = { text: "", isBinary: false }

export const find = (state: KeysState, key: string): Value | undefined => {
  const stored = Option.getOrUndefined(SortedMap.get(state, key))
  return stored && { text: stored.text, isBinary: stored.isBinary }
}

const withoutEnd = (state: KeysState, key: string): KeysState => {
  const until = Option.getOrUndefined(SortedMap.get(state, key))?.until
  return until === undefined ? state : SortedMap.remove(state, [until, key])
}

export const remove = (state: KeysState, key: string): KeysState => SortedMap.remove(withoutEnd(state, key), key)

export const set = (state: KeysState, key: string, value: Value): KeysState =>
  SortedMap.set(withoutEnd(state, key), key, value)

/** Sets a value that is removed at the time `until`. */
export const setUntil = (state: KeysState, key: string, value: Value, until: number): KeysState =>
  SortedMap.set(SortedMap.set(withoutEnd(state, key), key, { ...value, until }), [until, key], end)

export const size = (state: KeysState): number => SortedMap.countBefore(state, behindNames)

/** The names from `first` on, in order. */
export function* names(state: KeysState, first = ""): Generator<string, void> {
  for (const [key] of SortedMap.range(state, { from: first, to: behindNames })) if (typeof key === "string") yield key
}

/** Removes the values whose keys begin with `prefix`, `limit` at most. */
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
  for (const [[until]] of SortedMap.range(state, { from: behindNames })) return Number(until)
  return Number.POSITIVE_INFINITY
}

/** So many values end in one go. The others do a second later, or with the next command. */
const bite = 1000

export const onDue = (state: KeysState, now: number): KeysState => {
  let next = state
  let left = bite
  for (const [key] of SortedMap.range(state, { from: behindNames, to: [now + 1] })) {
    if (typeof key === "string" || left-- === 0) break
    next = remove(next, key[1])
  }
  return next
}
