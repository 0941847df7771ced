/**
 * The replicated service: registers with read, write and compare-and-set. Keys and values are canonical JSON strings
 * (see `Json`).
 */
import { HashMap, Option, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"

/** The result of a compare-and-set: swapped, key missing, or a mismatch with the actual value. */
const Swap = Schema.TaggedUnion({
  Swapped: {},
  Missing: {},
  Mismatch: { actual: Schema.String }
})

const { Mismatch, Missing, Swapped } = Swap.cases

export class Kv extends Replicated.Service<Kv>()("example/maelstrom/Kv", {
  state: Schema.HashMap(Schema.String, Schema.String),
  commands: {
    Write: Replicated.command({ payload: { key: Schema.String, value: Schema.String }, success: Schema.Null }),
    Cas: Replicated.command({
      payload: { key: Schema.String, from: Schema.String, to: Schema.String },
      success: Swap
    })
  },
  queries: {
    /** Returns null if the key does not exist. */
    Read: Replicated.query({ payload: { key: Schema.String }, success: Schema.NullOr(Schema.String) })
  }
}) {
  static readonly layer = Kv.toLayer(HashMap.empty(), {
    Write: (state, { key, value }) => [HashMap.set(state, key, value), null],
    Cas: (state, { from, key, to }) => {
      const actual = Option.getOrUndefined(HashMap.get(state, key))
      if (actual === undefined) return [state, Missing.make({})]
      if (actual !== from) return [state, Mismatch.make({ actual })]
      return [HashMap.set(state, key, to), Swapped.make({})]
    },
    Read: (state, { key }) => Option.getOrNull(HashMap.get(state, key))
  })
}
