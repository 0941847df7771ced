/**
 * A sole node in the working directory, with a typed service and SQL:
 * `SoleShop.ts BUILD [sqlite] [level5] [load] [restored]`. It prints its total and its alarms, takes two orders, and
 * keeps serving. With `load`, it never stops ordering. A large catalogue delays the second checkpoint by many seconds.
 * It runs on 0.13.0 and later.
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Schema } from "effect"
import { Raft, RaftConfig, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import { writeSync } from "node:fs"
import { resolve } from "node:path"

const [build, ...flags] = process.argv.slice(2)

const priceOf = (count: number) => build === "helper" ? 25 * count : 20 * count

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Schema.Struct({ total: Schema.Int, catalogue: Schema.String }),
  commands: { Order: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Shop.toLayer(
    { total: 0, catalogue: "x".repeat(2_000_000) },
    {
      Order: build === "bundled"
        ? (a) => [{ catalogue: a.catalogue, total: 20 + a.total }, 20 + a.total]
        : (state) => [{ ...state, total: state.total + priceOf(1) }, state.total + priceOf(1)],
      Total: ({ total }) => total
    }
  )
}

const node = RaftNode.serve([Shop.layer, Sql.service()]).pipe(
  Layer.provide([
    flags.includes("sqlite") ? SqliteStorage.layer({ file: "data/raft.db" }) : RaftNode.layerFiles,
    RaftNode.layerTcp()
  ]),
  Layer.provide(
    RaftNode.layerSettings({
      id: "n1",
      cluster: flags.includes("restored") ? "new" : "raft",
      members: [{ id: "n1", address: `unix:${resolve("n1.sock")}` }],
      directory: "data"
    })
  ),
  Layer.provide(RaftConfig.layer(flags.includes("level5") ? { featureLevel: 5 } : {}))
)

const print = (line: string) => Effect.sync(() => writeSync(1, `${line}\n`))

const main = Effect.gen(function*() {
  const shop = yield* Shop
  const sql = yield* SqlClient.SqlClient
  const total = yield* shop.Total()
  const { alarms = [] } = yield* Raft.Raft.use((raft) => raft.status)
  yield* print(`serves ${total} with ${alarms.length} alarms`)
  yield* sql`CREATE TABLE IF NOT EXISTS orders (total INTEGER)`
  const order = Effect.flatMap(
    shop.Order(),
    (told) => Effect.andThen(print(`told ${told}`), sql`INSERT INTO orders VALUES (${told})`)
  )
  yield* Effect.all([order, Effect.sleep(300), order, print("ordered")])
  const callers = Array.from({ length: flags.includes("load") ? 8 : 0 }, () => Effect.forever(order))
  return yield* Effect.andThen(Effect.all(callers, { concurrency: "unbounded" }), Effect.never)
})

NodeRuntime.runMain(Effect.provide(main, node))
