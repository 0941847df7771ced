/** A replicated counter: the schemas of its state, commands and queries, and their handlers. */
import { Schema } from "effect"
import { Replicated } from "effect-raft"

export class Counter extends Replicated.Service<Counter>()("example/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}
