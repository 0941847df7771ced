/**
 * The service of `pnpm bench table`: rows of eight fields, and three indexes, of which one is unique. The rows are
 * structs, or classes with dates if the program's last argument is `classes`.
 */
import { DateTime, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import { HttpApi, HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

export const tenants = 100
export const pageSize = 50
/** The number of distinct expiry times. */
export const times = 1_000_003

const hasClasses = process.argv.at(-1) === "classes"

type Time = number | DateTime.Utc
const Time: Schema.Codec<Time> = hasClasses ? Schema.DateTimeUtc : Schema.Int

export const timeOf = (seconds: number): Time => hasClasses ? DateTime.makeUnsafe(1.8e12 + 1000 * seconds) : seconds

const Fields = Schema.Struct({
  tenant: Schema.String,
  email: Schema.String,
  title: Schema.String,
  status: Schema.Literals(["open", "paid"]),
  amount: Schema.Int,
  created: Time,
  until: Time,
  isGift: Schema.Boolean
})

class OrderClass extends Schema.Class<OrderClass>("bench/Order")(Fields.fields) {}

type Order = typeof Fields.Type
const Order: Schema.Codec<Order> = hasClasses ? OrderClass : Fields

const orderOf = (fields: Order): Order => hasClasses ? new OrderClass(fields) : fields

const All = Table.schema(Schema.String, Order, {
  indexes: {
    byTenant: (row) => [row.tenant, row.created],
    byEmail: (row) => [row.email],
    byExpiry: (row) => [row.until]
  },
  unique: ["byEmail"]
})

const pageOf = (row: typeof Order) =>
  Replicated.query({
    payload: { tenant: Schema.String, created: Time },
    success: Schema.Array(Schema.Tuple([Schema.String, row]))
  })

/** An endpoint for pages. It has its own copy of the row schema, and so shares no cached text with the others. */
export const viewOfPages = (copy: number) => {
  const { success } = pageOf(Order.annotate({ title: `Copy ${copy}` }))
  const endpoint = HttpApiEndpoint.get("page", "/", { success })
  return { api: HttpApi.make("api").add(HttpApiGroup.make("orders").add(endpoint)), endpoint }
}

/** Keys are scattered, as random IDs are. */
export const keyOf = (n: number) => `order-${(Math.imul(n, 2654435761) >>> 0).toString(16)}`

export const entryOf = (n: number): readonly [string, Order] => [keyOf(n), {
  tenant: `tenant-${n % tenants}`,
  email: `user${n}@example.com`,
  title: `Order number ${n}`,
  status: "open",
  amount: n % 1000,
  created: timeOf(n),
  until: timeOf(n * 7919 % times),
  isGift: false
}]

const credit = (orders: typeof All.Type, key: string, amount: number, until: Time) =>
  Result.getOrThrow(Table.tryModify(orders, key, (row) => orderOf({ ...row, amount: row.amount + amount, until })))

export class Orders extends Replicated.Service<Orders>()("bench/Orders", {
  state: Schema.Struct({ orders: All }),
  commands: {
    Insert: Replicated.command({ payload: { entries: Schema.Array(Schema.Tuple([Schema.String, Fields])) } }),
    Transfer: Replicated.command({ payload: { from: Schema.String, to: Schema.String, until: Time } })
  },
  queries: {
    Size: Replicated.query({ success: Schema.Int }),
    Page: pageOf(Order)
  }
}) {
  static readonly layer = Orders.toLayer(
    { orders: Table.empty(All) },
    {
      Insert: ({ orders }, { entries }) => [
        {
          orders: entries.reduce((all, [key, row]) => Result.getOrThrow(Table.trySet(all, key, orderOf(row))), orders)
        },
        undefined
      ],
      Transfer: ({ orders }, { from, to, until }) => [
        { orders: credit(credit(orders, from, -1, until), to, 1, until) },
        undefined
      ],
      Size: ({ orders }) => Table.size(orders),
      Page: ({ orders }, { created, tenant }) =>
        Table.page(orders, "byTenant", { prefix: [tenant], from: [tenant, created], limit: pageSize }).entries
    }
  )
}
