/**
 * A replicated map of strings and bytes that backs `KeyValueStore` and `BackingPersistence`.
 *
 * Large results are paginated because remote clients have a response size limit.
 */
import * as Replicated from "effect-raft/Replicated"
import { EncodedText } from "effect-raft/shared/EncodedText"
import * as StateUpgrades from "effect-raft/shared/StateUpgrades"
import * as Schema from "effect/Schema"
import * as CacheEntries from "./cacheEntries.ts"
import * as States from "./keysState.ts"

const { Array: List, Boolean: Flag, Finite, Int, optionalKey, String: Text, Struct, UndefinedOr, Void } = Schema
const { Value } = States

/** The TTL in milliseconds. Without it the value never expires. */
const millis = optionalKey(Finite)

/** The approximate size limit of a response, in characters. A single value may exceed it. */
const maxCharacters = 500_000

/** Takes items until the response is full. Always takes the first item, however large it is. */
const takeFitting = <A>(items: Iterable<A>, lengthOf: (item: A) => number): ReadonlyArray<A> => {
  const found: Array<A> = []
  let length = 0
  for (const item of items) {
    // Allow for the encoding overhead of each item.
    length += lengthOf(item) + 20
    if (found.length > 0 && length > maxCharacters) break
    found.push(item)
  }
  return found
}

/** The maximum number of values that one `ClearSome` removes. */
const clearBatchSize = 2000

const expiryOf = (millis: number | undefined, now: number) => millis === undefined ? undefined : now + millis

/** The replicated service behind `KeyValueStore` and `BackingPersistence`. */
export class Keys extends Replicated.Service<Keys>()("effect-raft/stores/Keys", {
  state: StateUpgrades.register(States.KeysState, CacheEntries.separate),
  commands: {
    Set: Replicated.command({ payload: { key: Text, value: Value, millis }, success: Void }),
    /** Stores entries of a cache. */
    SetMany: Replicated.command({ payload: { entries: List(Struct({ key: Text, text: EncodedText, millis })) } }),
    /** Compare-and-swap: replaces the value if it equals `before`. Otherwise returns the current value as `found`. */
    Replace: Replicated.command({
      payload: { key: Text, before: Value, after: Value },
      success: Struct({ isReplaced: Flag, found: UndefinedOr(Value) })
    }),
    Remove: Replicated.command({ payload: { key: Text }, success: Void }),
    /** Removes all keys that start with `prefix`. */
    Clear: Replicated.command({ payload: { prefix: Text }, success: Void }),
    /** Removes one batch of the keys that start with `prefix`. Returns whether more may remain. */
    ClearSome: Replicated.command({ payload: { prefix: Text }, success: Flag })
  },
  queries: {
    Get: Replicated.query({ payload: { key: Text }, success: UndefinedOr(Value) }),
    /** The cache entries of `keys`, in order. The list ends early if the response is full. */
    GetMany: Replicated.query({ payload: { keys: List(Text) }, success: List(UndefinedOr(EncodedText)) }),
    Size: Replicated.query({ success: Int }),
    /** The keys after `after` in sorted order, as many as fit in the response. */
    ListAfter: Replicated.query({ payload: { after: UndefinedOr(Text) }, success: List(Text) })
  }
}) {
  static readonly layer = Keys.toLayer(
    States.initial,
    {
      Set: (state, { key, millis, value }, _, now) => [
        CacheEntries.set(state, key, value, expiryOf(millis, now)),
        undefined
      ],
      SetMany: (state, { entries }, _, now) => [
        entries.reduce(
          (next, { key, millis, text }) => CacheEntries.setEntry(next, key, text, expiryOf(millis, now)),
          state
        ),
        undefined
      ],
      Replace: (state, { after, before, key }) => {
        const found = States.find(state, key)
        const isReplaced = found?.text === before.text && found.isBinary === before.isBinary
        return [isReplaced ? CacheEntries.setOwn(state, key, after) : state, { isReplaced, found }]
      },
      Remove: (state, { key }) => [CacheEntries.remove(state, key), undefined],
      Clear: (state, { prefix }) => [CacheEntries.clear(state, prefix)[0], undefined],
      ClearSome: (state, { prefix }) => CacheEntries.clear(state, prefix, clearBatchSize),
      Get: (state, { key }) => States.find(state, key),
      GetMany: (state, { keys }) => takeFitting(valuesOf(state, keys), (text) => text?.length ?? 0),
      Size: States.size,
      ListAfter: (state, { after }) =>
        // Appending U+0000 gives the next string in sort order.
        takeFitting(States.names(state, after === undefined ? "" : `${after}\u0000`), ({ length }) => length)
    },
    { due: States.due, onDue: States.onDue }
  )
}

function* valuesOf(state: States.KeysState, keys: ReadonlyArray<string>): Generator<string | undefined, void> {
  for (const key of keys) yield CacheEntries.findEntry(state, key)
}
