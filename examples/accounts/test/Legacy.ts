/**
 * Hosts the stores that the example ran in 0.5.0 and 0.6.0, and sends the receipts that 0.5.0 left in its outbox and
 * its queue. A new application needs none of this.
 */
import * as Stores from "@effect-raft/stores"
import { Effect, Layer, Schedule, Stream } from "effect"
import { Locks, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import * as Receipts from "../src/Receipts.ts"

/** Until it is finalized, a cluster of 0.5.0 runs cron only if cron is listed. */
export const services = [Locks.layer, ...Stores.services, ReplicatedCron.layer] as const

const drainOutbox = SqlClient.SqlClient.use((sql) => {
  const move = (id: number) =>
    sql<{ transfer: string }>`DELETE FROM outbox WHERE id = ${id} RETURNING transfer`.pipe(
      Effect.flatMap(Effect.forEach(({ transfer }) => Receipts.enqueue(transfer))),
      sql.withTransaction
    )
  const oldest = sql.reactive(["outbox"], sql<{ id: number }>`SELECT id FROM outbox ORDER BY id LIMIT 1`)
  return Stream.runForEach(Stream.flattenIterable(oldest), ({ id }) => move(id))
}).pipe(Effect.ignore({ log: "Warn" }), Effect.repeat(Schedule.spaced("5 seconds")), Effect.forkScoped)

const queue = Layer.provideMerge(PersistedQueue.layer, Stores.layerStores({ lease: "10 seconds" }))

export const layer = Layer.merge(Layer.effectDiscard(drainOutbox), Layer.provide(Layer.fresh(Receipts.layer), queue))
