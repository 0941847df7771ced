/**
 * The benchmark service. Its handlers do minimal work, so the results show the cost of the command path, including
 * schemas.
 *
 * Commands are stored as JSON: `["Add",{"by":1}]` is 16 bytes, and `Note` can be padded to a given size.
 */
import { Schema } from "effect"
import { Replicated } from "effect-raft"

const State = Schema.Struct({ total: Schema.Int, note: Schema.String })

export class Counter extends Replicated.Service<Counter>()("bench/Ledger", {
  state: State,
  commands: {
    Add: Replicated.command({ payload: { by: Schema.Int }, success: Schema.Int }),
    Note: Replicated.command({ payload: { text: Schema.String }, success: Schema.Int })
  },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(
    { total: 0, note: "" },
    {
      Add: ({ note, total }, { by }) => [{ total: total + by, note }, total + by],
      Note: ({ total }, { text }) => [{ total: total + 1, note: text }, total + 1],
      Total: ({ total }) => total
    }
  )
}

/** A command whose log payload is exactly `bytes` long. */
export const commandOf = (service: Counter["Service"], bytes: number) => {
  const shortest = Counter.encodeCommand("Note", { text: "" }).length
  const text = "x".repeat(Math.max(0, bytes - shortest))
  const [encoded, command] = bytes < shortest
    ? [Counter.encodeCommand("Add", { by: 1 }), service.Add({ by: 1 })]
    : [Counter.encodeCommand("Note", { text }), service.Note({ text })]
  if (encoded.length !== bytes) throw new Error(`no command has ${bytes} bytes: use 16, or at least ${shortest}`)
  return command
}
