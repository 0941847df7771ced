/** A service with a large state: 100-character strings under integer keys. */
import { HashMap, Schema } from "effect"
import { Replicated } from "effect-raft"

const text = "x".repeat(100)

export class Archive extends Replicated.Service<Archive>()("bench/Archive", {
  state: Schema.HashMap(Schema.Int, Schema.String),
  commands: {
    /** Inserts `count` strings in one command. */
    Fill: Replicated.command({ payload: { from: Schema.Int, count: Schema.Int }, success: Schema.Int }),
    Put: Replicated.command({ payload: { key: Schema.Int, text: Schema.String }, success: Schema.Int })
  },
  queries: {}
}) {
  static readonly layer = Archive.toLayer(HashMap.empty(), {
    Fill: (state, { count, from }) => {
      const added = Array.from({ length: count }, (_, i) => [from + i, text] as const)
      const next = HashMap.setMany(state, added)
      return [next, HashMap.size(next)]
    },
    Put: (state, { key, text }) => {
      const next = HashMap.set(state, key, text)
      return [next, HashMap.size(next)]
    }
  })
}
