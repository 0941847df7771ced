/** The shop's typed service, which a browser can import too. */
import { Schema } from "effect"
import { Replicated } from "effect-raft"

export class Shipments extends Replicated.Service<Shipments>()("shop/Shipments", {
  state: Schema.Int,
  commands: { Ship: Replicated.command({ payload: { order: Schema.Int } }) },
  queries: { Latest: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Shipments.toLayer(0, {
    Ship: (latest, { order }) => [Math.max(latest, order), undefined],
    Latest: (latest) => latest
  })
}
