/** The Effect Cluster workload of the `stores` table: an account entity and a two-step workflow. */
import { Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"

export const Account = Entity.make("Account", [
  Rpc.make("Deposit", {
    payload: { id: Schema.String, amount: Schema.Int },
    success: Schema.Int,
    primaryKey: ({ id }) => id
  })
]).annotateRpcs(ClusterSchema.Persisted, true)

const accounts = Account.toLayer(Effect.sync(() => {
  let balance = 0
  return { Deposit: ({ payload }) => Effect.sync(() => balance += payload.amount) }
}))

export const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const orders = Order.toLayer(Effect.fnUntraced(function*({ id }) {
  yield* Activity.make({ name: "charge", execute: Effect.void })
  yield* Activity.make({ name: "ship", execute: Effect.void })
  return id
}))

export const layer = Layer.merge(accounts, orders)
