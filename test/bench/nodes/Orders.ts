/** The service of `pnpm bench table`: rows of eight fields, and three indexes, of which one is unique. */
import { Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"

export const tenants = 100
export const pageSize = 50
/** The number of distinct expiry times. */
export const times = 1_000_003

const Order = Schema.Struct({
  tenant: Schema.String,
  email: Schema.String,
  title: Schema.String,
  status: Schema.Literals(["open", "paid"]),
  amount: Schema.Int,
  created: Schema.Int,
  until: Schema.Int,
  isGift: Schema.Boolean
})

const All = Table.schema(Schema.String, Order, {
  indexes: {
    byTenant: (row) => [row.tenant, row.created],
    byEmail: (row) => [row.email],
    byExpiry: (row) => [row.until]
  },
  unique: ["byEmail"]
})

const Entries = Schema.Array(Schema.Tuple([Schema.String, Order]))

/** Keys are scattered, as random IDs are. */
export const keyOf = (n: number) => `order-${(Math.imul(n, 2654435761) >>> 0).toString(16)}`

export const entryOf = (n: number): readonly [string, typeof Order.Type] => [keyOf(n), {
  tenant: `tenant-${n % tenants}`,
  email: `user${n}@example.com`,
  title: `Order number ${n}`,
  status: "open",
  amount: n % 1000,
  created: n,
  until: n * 7919 % times,
  isGift: false
}]

const credit = (orders: typeof All.Type, key: string, amount: number, until: number) =>
  Result.getOrThrow(Table.tryModify(orders, key, (row) => ({ ...row, amount: row.amount + amount, until })))

export class Orders extends Replicated.Service<Orders>()("bench/Orders", {
  state: Schema.Struct({ orders: All }),
  commands: {
    Insert: Replicated.command({ payload: { entries: Entries } }),
    Transfer: Replicated.command({ payload: { from: Schema.String, to: Schema.String, until: Schema.Int } })
  },
  queries: {
    Size: Replicated.query({ success: Schema.Int }),
    Page: Replicated.query({ payload: { tenant: Schema.String, created: Schema.Int }, success: Entries })
  }
}) {
  static readonly layer = Orders.toLayer(
    { orders: Table.empty(All) },
    {
      Insert: ({ orders }, { entries }) => [
        { orders: entries.reduce((all, [key, row]) => Result.getOrThrow(Table.trySet(all, key, row)), orders) },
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
