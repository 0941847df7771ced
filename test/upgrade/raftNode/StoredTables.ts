/**
 * A sole node in the working directory, with a `Table` in a struct, in a class and under a decoding default:
 * `StoredTables.ts stopped|killed|custom|resume|resume-custom`. It changes some rows, and prints the tables before and
 * after that. It runs on 0.8.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { DateTime, Effect, Layer, Logger, Schema } from "effect"
import { Raft, RaftConfig, Replicated, Table } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { writeSync } from "node:fs"

const [task = ""] = process.argv.slice(2)

class Order extends Schema.Class<Order>("Order")({ customer: Schema.String, placed: Schema.DateTimeUtc }) {}

const Orders = Table.schema(Schema.Int, Order, {
  indexes: { byCustomer: ({ customer, placed }) => [customer, DateTime.toEpochMillis(placed)] }
})

interface State {
  readonly orders: typeof Orders.Type
  readonly next: number
}

const orderOf = (id: number) =>
  new Order({ customer: `customer ${id % 7}`, placed: DateTime.makeUnsafe(Date.UTC(2026, 0, 1) - id * 60_000) })

const shopOf = <A extends State>(name: string, state: Schema.Codec<A, unknown>, make: (state: State) => A) => {
  class Shop extends Replicated.Service<Shop>()(`app/${name}`, {
    state,
    commands: { Place: Replicated.command({ payload: { count: Schema.Int } }) },
    queries: { All: Replicated.query({ success: Schema.Array(Schema.String) }) }
  }) {}
  const layer = Shop.toLayer(make({ orders: Table.empty(Orders), next: 0 }), {
    // It also removes the previous order.
    Place: ({ next, orders }, { count }) => {
      const ids = Array.from({ length: count }, (_, at) => next + at)
      const placed = ids.reduce((table, id) => Table.set(table, id, orderOf(id)), Table.remove(orders, next - 1))
      return [make({ orders: placed, next: next + count }), undefined]
    },
    All: ({ orders }) =>
      Array.from(
        Table.range(orders, "byCustomer", {}),
        ([id, { customer, placed }]) => `${id}, ${customer}, ${DateTime.formatIso(placed)}`
      )
  })
  return { layer, Shop }
}

class Boxed extends Schema.Class<Boxed>("Boxed")({ orders: Orders, next: Schema.Int }) {}

const defaulted = Orders.pipe(Schema.withDecodingDefaultKey(Effect.succeed(Table.empty(Orders))))

const struct = shopOf("Struct", Schema.Struct({ orders: Orders, next: Schema.Int }), (state) => state)
const boxed = shopOf("Class", Boxed, (state) => new Boxed(state))
const optional = shopOf("Default", Schema.Struct({ orders: defaulted, next: Schema.Int }), (state) => state)

const program = Effect.gen(function*() {
  const [raft, shops] = [yield* Raft.Raft, [yield* struct.Shop, yield* boxed.Shop, yield* optional.Shop]]
  const tables = Effect.forEach(shops, (shop) => shop.All())
  const before = yield* tables
  // The snapshot has tables of several tree nodes, and the log has further commands.
  yield* Effect.forEach(shops, (shop) => shop.Place({ count: 150 }))
  yield* raft.snapshot
  yield* Effect.forEach([...shops, ...shops], (shop) => shop.Place({ count: 3 }))
  writeSync(1, JSON.stringify({ before, after: yield* tables, alarms: (yield* raft.status).alarms }))
  if (task === "killed") process.kill(process.pid, "SIGKILL")
})

/** A storage that the node does not recognize, so that it leaves `custom-storage.txt`. */
const custom = Layer.provide(
  Layer.effect(Storage, Storage.useSync((storage) => ({ ...storage }))),
  SqliteStorage.layer({ file: "elsewhere/log.db" })
)

export const services = [struct.layer, boxed.layer, optional.layer] as const

const node = RaftNode.layer(services, {
  directory: "data",
  listen: "unix:n1.sock",
  ...task.endsWith("custom") && { storage: custom }
}).pipe(Layer.provide(RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000 })))

if (import.meta.main) {
  await program.pipe(Effect.provide(node), Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}
