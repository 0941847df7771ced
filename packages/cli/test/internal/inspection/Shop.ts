/** The service of the guide's page on inspection, on three members in memory. */
import { Context, Effect, Redacted, Schema } from "effect"
import { type Raft, Replicated, Table } from "effect-raft"
import * as WorkCluster from "../work/WorkCluster.ts"

const fields = { customer: Schema.String, placedAt: Schema.Date, voucher: Schema.Redacted(Schema.String) }

class Order extends Schema.Class<Order>("Order")(fields) {}

const OrderTable = Table.schema(Schema.Int, Order, {
  indexes: { byCustomer: ({ customer, placedAt }) => [customer, placedAt] }
})

class Orders extends Replicated.Service<Orders>()("shop/Orders", {
  state: Schema.Struct({ nextId: Schema.Int, orders: OrderTable }),
  commands: { Place: Replicated.command({ payload: fields, success: Schema.Int }) },
  queries: { Count: Replicated.query({ success: Schema.Int }) }
}) {}

const layer = Orders.toLayer(
  { nextId: 1, orders: Table.empty(OrderTable) },
  {
    Place: ({ nextId, orders }, order) => [
      { nextId: nextId + 1, orders: Table.set(orders, nextId, new Order(order)) },
      nextId
    ],
    Count: ({ orders }) => Table.size(orders)
  }
)

/** Places one order for each customer, a day apart. */
export const make = Effect.fnUntraced(function*(customers: ReadonlyArray<string>, more: Partial<Raft.Options> = {}) {
  const cluster = yield* WorkCluster.make((options) => Replicated.node([layer], { ...options, ...more }))
  const { Place } = Context.get(cluster.n1.services, Orders)
  yield* Effect.forEach(
    customers,
    (customer, day) =>
      Place({ customer, placedAt: new Date(Date.UTC(2026, 2, day + 1)), voucher: Redacted.make("SPRING") })
  )
  return cluster
})
