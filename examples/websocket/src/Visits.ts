/** The replicated counter, which nodes and clients share. */
import { Schema } from "effect"
import { Replicated } from "effect-raft"

export class Visits extends Replicated.Service<Visits>()("example/Visits", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Visits.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}
