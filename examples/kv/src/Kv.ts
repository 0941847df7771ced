/**
 * The replicated key-value service: its state, commands and queries.
 *
 * The state is an immutable sorted map. Each value carries the index of the log entry that wrote it, so clients can
 * distinguish two writes of the same value.
 */
import { Option, Schema } from "effect"
import { Replicated, SortedMap } from "effect-raft"

const Key = Schema.String

/** A value, and the index of the log entry that wrote it. */
const Written = Schema.Struct({ value: Schema.String, index: Schema.Int })
export type Written = typeof Written.Type

/** The result of `Cas`. On a mismatch, `actual` is the current value, or null if there is none. */
const Swap = Schema.TaggedUnion({
  Swapped: { index: Schema.Int },
  Mismatch: { actual: Schema.NullOr(Schema.String) }
})
export type Swap = typeof Swap.Type

/** A precondition on the current value. An index identifies the write that produced a value. */
const Condition = Schema.TaggedUnion({
  Exists: {},
  Missing: {},
  OneOf: { indexes: Schema.Array(Schema.Int) },
  NoneOf: { indexes: Schema.Array(Schema.Int) }
})
export type Condition = typeof Condition.Type

/** The result of `WriteIf`. If a condition fails, `actual` is the current value's index, or null if there is none. */
const Outcome = Schema.TaggedUnion({
  Done: { index: Schema.Int, previous: Schema.NullOr(Schema.String) },
  Refused: { actual: Schema.NullOr(Schema.Int) }
})
export type Outcome = typeof Outcome.Type

/** The whole state as of log entry `index`. The map is immutable, so slow readers are safe. */
const Snapshot = Schema.Struct({ entries: SortedMap.schema(Key, Written), index: Schema.Int })
export type Snapshot = typeof Snapshot.Type

type State = SortedMap.SortedMap<string, Written>

const valueOf = (state: State, key: string): string | null =>
  Option.match(SortedMap.get(state, key), { onNone: () => null, onSome: ({ value }) => value })

/** Whether a write may replace `written`, which is null if the key has no value. */
export const allows = (condition: Condition, written: Written | null): boolean => {
  switch (condition._tag) {
    case "Exists":
      return written !== null
    case "Missing":
      return written === null
    case "OneOf":
      return written !== null && condition.indexes.includes(written.index)
    case "NoneOf":
      return written === null || !condition.indexes.includes(written.index)
  }
}

const find = (state: State, key: string): Written | null => Option.getOrNull(SortedMap.get(state, key))

const swapped = Swap.cases.Swapped.make
const mismatch = Swap.cases.Mismatch.make

export class Kv extends Replicated.Service<Kv>()("example/Kv", {
  state: SortedMap.schema(Key, Written),
  commands: {
    Put: Replicated.command({
      payload: { key: Key, value: Schema.String },
      success: Schema.Struct({ index: Schema.Int, previous: Schema.NullOr(Schema.String) })
    }),
    Delete: Replicated.command({
      payload: { key: Key },
      success: Schema.Struct({ index: Schema.Int, existed: Schema.Boolean })
    }),
    /** Writes `value` if the current value is `expect`. A null `expect` requires the key to be absent. */
    Cas: Replicated.command({
      payload: { key: Key, expect: Schema.NullOr(Schema.String), value: Schema.String },
      success: Swap
    }),
    /** Writes `value` if all conditions hold. Null deletes the key. */
    WriteIf: Replicated.command({
      payload: { key: Key, value: Schema.NullOr(Schema.String), conditions: Schema.Array(Condition) },
      success: Outcome
    })
  },
  queries: {
    Get: Replicated.query({ payload: { key: Key }, success: Schema.NullOr(Written) }),
    All: Replicated.query({ success: Snapshot })
  }
}) {
  static readonly layer = Kv.toLayer(SortedMap.empty(), {
    Put: (state, { key, value }, { index }) => [
      SortedMap.set(state, key, { value, index }),
      { index, previous: valueOf(state, key) }
    ],
    Delete: (state, { key }, { index }) => [
      SortedMap.remove(state, key),
      { index, existed: SortedMap.has(state, key) }
    ],
    Cas: (state, { expect, key, value }, { index }) => {
      const actual = valueOf(state, key)
      if (actual !== expect) return [state, mismatch({ actual })]
      return [SortedMap.set(state, key, { value, index }), swapped({ index })]
    },
    WriteIf: (state, { conditions, key, value }, { index }) => {
      const found = find(state, key)
      if (!conditions.every((condition) => allows(condition, found))) {
        return [state, Outcome.cases.Refused.make({ actual: found?.index ?? null })]
      }
      const next = value === null ? SortedMap.remove(state, key) : SortedMap.set(state, key, { value, index })
      return [next, Outcome.cases.Done.make({ index, previous: found?.value ?? null })]
    },
    Get: (state, { key }) => find(state, key),
    All: (entries, _, index) => ({ entries, index })
  })
}
