/**
 * Keeps the entries of `BackingPersistence` apart from the keys of `KeyValueStore`.
 *
 * From feature level 5, they are stored under a reserved prefix. Shared entries, which are older or come from a client
 * on 0.12.0, stay among the other keys until they are replaced or removed. Their shape identifies them, because
 * `KeyValueStore` stores its own values of that shape with `isOwn`.
 *
 * `SetMany` and `GetMany` serve only caches. In the other commands, a prefix of the key names the store. A command
 * without one may come from either store, so it also invalidates the cache's entry.
 */
import * as States from "./keysState.ts"

type State = States.KeysState

/** This key exists from feature level 5. Until then, clients add no prefix. */
export const marker = `${States.reserved}separate`

export const prefixes = { cache: `${States.reserved}cache/`, own: `${States.reserved}own/` }

const isSeparate = (state: State): boolean => States.find(state, marker) !== undefined

export const separate = (state: State): State =>
  isSeparate(state) ? state : States.set(state, marker, { text: "", isBinary: false })

/** Returns the store that a command's key names, and the key without its prefix. */
const parse = (state: State, key: string): readonly ["cache" | "own" | "either", string] => {
  const store = (["cache", "own"] as const).find((each) => key.startsWith(prefixes[each]))
  return store !== undefined && isSeparate(state) ? [store, key.slice(prefixes[store].length)] : ["either", key]
}

/** Matches a JSON array of an object and an expiry time. It reads only both ends, which is fast for long strings. */
export const hasEntryShape = ({ isBinary, text }: States.Value): boolean =>
  !isBinary && /^\[[[{]/.test(text) && /[\]}],(?:null|[\d.e+]+)\]$/.test(text.slice(-32))

const isShared = (state: State, key: string): boolean => {
  const stored = States.stored(state, key)
  return stored !== undefined && stored.isOwn !== true && hasEntryShape(stored)
}

const withoutShared = (state: State, key: string): State => isShared(state, key) ? States.remove(state, key) : state

const withoutEntry = (state: State, key: string): State =>
  isSeparate(state) ? States.remove(state, prefixes.cache + key) : state

export const findEntry = (state: State, key: string): string | undefined =>
  States.find(state, !isSeparate(state) || isShared(state, key) ? key : prefixes.cache + key)?.text

export const setEntry = (state: State, key: string, text: string, until: number | undefined): State => {
  const value = { text, isBinary: false }
  return isSeparate(state)
    ? States.set(withoutShared(state, key), prefixes.cache + key, value, until)
    : States.set(state, key, value, until)
}

/** Sets a value of `KeyValueStore`. */
export const setOwn = (state: State, key: string, value: States.Value, until?: number): State =>
  States.set(state, key, hasEntryShape(value) && isSeparate(state) ? { ...value, isOwn: true } : value, until)

export const set = (state: State, name: string, value: States.Value, until: number | undefined): State => {
  const [store, key] = parse(state, name)
  if (store === "own") return setOwn(state, key, value, until)
  return States.set(hasEntryShape(value) ? withoutEntry(state, key) : state, key, value, until)
}

export const remove = (state: State, name: string): State => {
  const [store, key] = parse(state, name)
  if (store === "own") return States.remove(state, key)
  return withoutEntry(store === "cache" ? withoutShared(state, key) : States.remove(state, key), key)
}

function* startingWith(keys: Iterable<string>, start: string): Generator<string, void> {
  for (const key of keys) {
    if (!key.startsWith(start)) return
    yield key
  }
}

function* matching(state: State, name: string): Generator<string, void> {
  const [store, start] = parse(state, name)
  for (const key of startingWith(States.names(state, start), start)) {
    if (store !== "cache" || isShared(state, key)) yield key
  }
  const entries = prefixes.cache + start
  if (store !== "own") yield* startingWith(States.allNames(state, entries), entries)
}

/** Removes up to `limit` values whose keys start with `name`, and returns whether more may remain. */
export const clear = (state: State, name: string, limit = Infinity): readonly [State, hasMore: boolean] => {
  const count = States.size(state)
  if (name === "" && limit >= count && !isSeparate(state)) return [States.initial, count === limit]
  let next = state
  let left = limit
  for (const key of matching(state, name)) {
    next = States.remove(next, key)
    if (--left === 0) break
  }
  return [next, left === 0]
}
