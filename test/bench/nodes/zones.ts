/**
 * Runs one workload across three zones in virtual time, verifies it, and prints its results as one JSON line.
 *
 *     node zones.ts <orders | text-key-inserts | jobs> <callers> <calls per caller>
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import * as Stores from "@effect-raft/stores"
import { makeWithDefaults } from "drizzle-orm/effect-sqlite-node"
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core"
import { Array as Arr, Context, Duration, Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import assert from "node:assert/strict"
import * as Load from "./Load.ts"
import * as VirtualZones from "./VirtualZones.ts"

const [work, ...counts] = process.argv.slice(2)
const [callers = 0, callsEach = 0] = counts.map(Number)
const calls = callers * callsEach

const rateOf = <E, R>(load: Effect.Effect<unknown, E, R>) =>
  Effect.map(Effect.timed(load), ([time]) => ({ unit: "per second", value: calls / Duration.toSeconds(time) }))

const orders = sqliteTable("orders", { id: integer().primaryKey(), tag: text() })
const items = sqliteTable("items", { id: integer().primaryKey(), parent: integer(), tag: text() })
const events = sqliteTable("events", { id: text().primaryKey() })

const transactions = Effect.gen(function*() {
  const nodes = yield* VirtualZones.start((options) =>
    Layer.provideMerge(Drizzle.layer, RaftNode.layerSimulated([Sql.service()])(options))
  )
  yield* Context.get(nodes[0], SqlClient.SqlClient).unsafe(`
    CREATE TABLE orders (id INTEGER PRIMARY KEY, tag TEXT);
    CREATE TABLE items (id INTEGER PRIMARY KEY, parent INTEGER REFERENCES orders, tag TEXT);
    CREATE TABLE events (id TEXT PRIMARY KEY)`)
  let [attempts, left] = [0, calls]
  const caller = Effect.gen(function*() {
    const db = yield* makeWithDefaults()
    while (left-- > 0) {
      yield* db.transaction(Effect.fnUntraced(function*(tx) {
        const tag = `attempt ${attempts++}`
        if (work !== "orders") return yield* Effect.asVoid(tx.insert(events).values({ id: tag }))
        const [order] = yield* tx.insert(orders).values({ tag }).returning()
        yield* tx.insert(items).values({ parent: order?.id, tag })
      }))
    }
  })
  const all = Arr.makeBy(callers, (at) => Effect.provide(caller, Arr.getUnsafe(nodes, at % nodes.length)))
  const rate = yield* rateOf(Effect.all(all, { concurrency: "unbounded" }))
  const written = work === "orders" ? ["orders", "items JOIN orders USING (tag) WHERE orders.id = parent"] : ["events"]
  for (const [node, rows] of Arr.cartesian(nodes, written)) {
    const stored = yield* Context.get(node, SqlClient.SqlClient).unsafe(`SELECT count(*) FROM ${rows}`).values
    assert.deepEqual(stored, [[calls]])
  }
  return [rate, { unit: "attempts", value: attempts / calls }]
})

const jobs = Effect.gen(function*() {
  const [, follower] = yield* VirtualZones.start((options) =>
    PersistedQueue.layer.pipe(
      Layer.provide(Stores.layerStores()),
      Layer.provideMerge(RaftNode.layerSimulated(Stores.services)(options))
    )
  )
  const queue = yield* Effect.provide(PersistedQueue.make({ name: "jobs", schema: Schema.Int }), follower)
  // The first job also pays for the worker's startup.
  yield* Effect.andThen(queue.offer(0), queue.take(() => Effect.void))
  const offered = Arr.range(1, calls)
  yield* Effect.forEach(offered, (job) => queue.offer(job), { concurrency: callers })
  const done: Array<number> = []
  const take = queue.take((job) => Effect.map(Effect.sleep(10), () => done.push(job)))
  const rate = yield* rateOf(Load.times(calls, callers, take))
  assert.deepEqual(done.toSorted((left, right) => left - right), offered)
  return [rate]
})

const results = work === "jobs" ? VirtualZones.simulate(jobs) : VirtualZones.simulate(transactions)
console.log(JSON.stringify({ results }))
