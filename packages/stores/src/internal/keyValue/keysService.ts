/**
 * A replicated map of texts and bytes, under `KeyValueStore` and `BackingPersistence`.
 *
 * Everything that can be long comes in parts: clients outside of the cluster cannot receive a large answer.
 */
import * as Replicated from "effect-raft/Replicated"
import * as Schema from "effect/Schema"
import * as States from "./keysState.ts"

const { Array: List, Boolean: Flag, Finite, Int, optionalKey, String: Text, Struct, UndefinedOr, Void } = Schema
const { Value } = States

/** After `millis` milliseconds the value is removed. Without it the value stays. */
const millis = optionalKey(Finite)

/** About so many characters an answer has, unless a single value has more. */
const longest = 500_000

/** Returns the first items that fit into one answer. There is at least one, if there is any. */
const fitting = <A>(items: Iterable<A>, lengthOf: (item: A) => number): ReadonlyArray<A> => {
  const found: Array<A> = []
  let length = 0
  for (const item of items) {
    // Each item has some characters around it.
    length += lengthOf(item) + 20
    if (found.length > 0 && length > longest) break
    found.push(item)
  }
  return found
}

/** So many values are removed by one `ClearSome`. */
const bite = 2000

export class Keys extends Replicated.Service<Keys>()("effect-raft/stores/Keys", {
  state: States.KeysState,
  commands: {
    Set: Replicated.command({ payload: { key: Text, value: Value, millis }, success: Void }),
    SetMany: Replicated.command({ payload: { entries: List(Struct({ key: Text, text: Text, millis })) } }),
    /** Replaces the value if it still is `before`. Otherwise it returns the newer value as `found`. */
    Replace: Replicated.command({
      payload: { key: Text, before: Value, after: Value },
      success: Struct({ isReplaced: Flag, found: UndefinedOr(Value) })
    }),
    Remove: Replicated.command({ payload: { key: Text }, success: Void }),
    /** Removes all keys that begin with `prefix`. */
    Clear: Replicated.command({ payload: { prefix: Text }, success: Void }),
    /** Removes some of the keys that begin with `prefix`. Returns whether there were more. */
    ClearSome: Replicated.command({ payload: { prefix: Text }, success: Flag })
  },
  queries: {
    Get: Replicated.query({ payload: { key: Text }, success: UndefinedOr(Value) }),
    /** The texts of the first keys, as many as fit into the answer. */
    GetMany: Replicated.query({ payload: { keys: List(Text) }, success: List(UndefinedOr(Text)) }),
    Size: Replicated.query({ success: Int }),
    List: Replicated.query({ success: List(Text) }),
    /** The first keys in order that come after `after`, as many as fit into the answer. */
    ListAfter: Replicated.query({ payload: { after: UndefinedOr(Text) }, success: List(Text) })
  }
}) {
  static readonly layer = Keys.toLayer(
    States.initial,
    {
      Set: (state, { key, millis, value }, _, now) => [
        millis === undefined ? States.set(state, key, value) : States.setUntil(state, key, value, now + millis),
        undefined
      ],
      SetMany: (state, { entries }, _, now) => [
        entries.reduce((next, { key, millis, text }) => {
          const value = { text, isBinary: false }
          return millis === undefined ? States.set(next, key, value) : States.setUntil(next, key, value, now + millis)
        }, state),
        undefined
      ],
      Replace: (state, { after, before, key }) => {
        const found = States.find(state, key)
        const isReplaced = found?.text === before.text && found.isBinary === before.isBinary
        return [isReplaced ? States.set(state, key, after) : state, { isReplaced, found }]
      },
      Remove: (state, { key }) => [States.remove(state, key), undefined],
      Clear: (state, { prefix }) => [States.clear(state, prefix), undefined],
      ClearSome: (state, { prefix }) => {
        const left = States.clear(state, prefix, bite)
        return [left, States.size(state) - States.size(left) === bite]
      },
      Get: (state, { key }) => States.find(state, key),
      GetMany: (state, { keys }) => fitting(textsOf(state, keys), (text) => text?.length ?? 0),
      Size: States.size,
      List: (state) => [...States.names(state)],
      ListAfter: (state, { after }) =>
        // No text comes between these two.
        fitting(States.names(state, after === undefined ? "" : `${after}\u0000`), ({ length }) => length)
    },
    { due: States.due, onDue: States.onDue }
  )
}

function* textsOf(state: States.KeysState, keys: ReadonlyArray<string>): Generator<string | undefined, void> {
  for (const key of keys) yield States.find(state, key)?.text
}
