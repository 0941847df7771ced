/** The application that the bundlers' tests build: an order is a SQL row, and its job updates a typed service. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { Effect, Layer, Schema, Stream } from "effect"
import { QueueWorker, Replicated } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { Shipments } from "./shipments.ts"

const queue = PersistedQueue.make({ name: "orders", schema: Schema.Int })

const worker = QueueWorker.make({ queue, execute: (order) => Shipments.use((shipments) => shipments.Ship({ order })) })

const migrate = SqlClient.SqlClient.use((sql) => sql`CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY)`)

const node = RaftNode.serve([Shipments.layer, Sql.service()], { migrate }).pipe(
  Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
  Layer.provide(RaftNode.layerSettings({ directory: "data" }))
)

export const layer = worker.pipe(Layer.provideMerge(SqlQueue.layer()), Layer.provideMerge(node))

/** Places an order, and waits until it has shipped. */
export const placeOrder = Effect.gen(function*() {
  const [sql, jobs] = [yield* SqlClient.SqlClient, yield* queue]
  const order = (yield* sql`SELECT id FROM orders`).length + 1
  const insert = sql.withTransaction(Effect.andThen(sql`INSERT INTO orders VALUES (${order})`, jobs.offer(order)))
  // The order follows the watch's first result, so the watch must deliver a change.
  yield* Replicated.watch(Shipments, "Latest").pipe(
    Stream.takeWhile((latest) => latest < order),
    Stream.runForEach(() => insert)
  )
  return `shipped order ${order}`
})
