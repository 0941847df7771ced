/** An application with a typed service, SQL, a store and a migration. It names no storage, transport or setting. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Stores from "@effect-raft/stores"
import { Effect, Layer, Schema } from "effect"
import { Locks, Replicated } from "effect-raft"
import { KeyValueStore } from "effect/persistence"
import { Migrator, SqlClient } from "effect/sql"

export class Visits extends Replicated.Service<Visits>()("app/Visits", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Visits.toLayer(0, { Add: (total) => [total + 1, undefined], Total: (total) => total })
}

export const services = [Visits.layer, Sql.service(), ...Stores.services] as const

/** A second run of this migration would fail. */
export const migrate = Migrator.make({})({
  loader: Migrator.fromRecord({
    "1_tables": Effect.gen(function*() {
      const sql = yield* SqlClient.SqlClient
      yield* sql`CREATE TABLE counter (total INTEGER NOT NULL)`
      yield* sql`CREATE TABLE ticks (round INTEGER PRIMARY KEY)`
      yield* sql`INSERT INTO counter VALUES (0)`
    })
  })
})

export const node = Layer.provideMerge(Stores.layerStores(), RaftNode.serve(services, { migrate }))

/** Reads the number of visits from the typed service, SQL and the store. */
export const totals = Effect.gen(function*() {
  const [visits, sql, store] = [yield* Visits, yield* SqlClient.SqlClient, yield* KeyValueStore.KeyValueStore]
  const rows = yield* sql<{ total: number }>`SELECT total FROM counter`
  return {
    service: yield* visits.Total(),
    sql: rows[0]?.total ?? Number.NaN,
    store: Number((yield* store.get("visits")) ?? 0)
  }
})

/** What `totals` returns after this many visits. */
export const after = (visits: number) => ({ service: visits, sql: visits, store: visits })

/** Counts a visit in all three. There is no transaction, so only the lock prevents a lost update. */
export const visit = Effect.gen(function*() {
  const [visits, sql, store] = [yield* Visits, yield* SqlClient.SqlClient, yield* KeyValueStore.KeyValueStore]
  const before = yield* totals
  yield* visits.Add()
  yield* sql`UPDATE counter SET total = ${before.sql + 1}`
  yield* store.set("visits", `${before.store + 1}`)
}).pipe(Locks.withLock("visits"))
