/** A service and an operator. The compatibility test also loads this file with the packages of a release. */
import { Effect, Redacted, Schema } from "effect"
import { Operator, Replicated } from "effect-raft"

class Vault extends Replicated.Service<Vault>()("app/Vault", {
  state: Schema.Int,
  commands: {
    Open: Replicated.command({ success: Schema.Struct({ count: Schema.Int, key: Schema.Redacted(Schema.String) }) })
  },
  queries: {}
}) {}

export const node = Vault.toLayer(0, { Open: (count) => [count + 1, { count: count + 1, key: Redacted.make("key") }] })

export const historyOf = (id: string) =>
  Effect.flatMap(
    Operator.connect({ members: [{ id, address: `${id}:1` }] }),
    (operator) => operator.node(id).history ?? Effect.succeed([])
  )
