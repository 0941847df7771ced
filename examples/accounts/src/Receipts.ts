/**
 * A background job that sends a receipt for each transfer.
 *
 * A transfer adds a row to the `outbox` table in its transaction. One node moves these rows to a job queue, and a
 * worker on every node takes jobs from it.
 */
import { Effect, Layer, Schema, Stream } from "effect"
import { Outbox } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"

/** Replace the log line with your mail service. A job may run twice, so pass `transfer` as an idempotency key. */
const send = (transfer: string) => Effect.log(`sent the receipt for transfer ${transfer}`)

const start = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  const queue = yield* PersistedQueue.make({ name: "receipts", schema: Schema.String })

  const oldest = sql<{ id: number; transfer: string }>`SELECT id, transfer FROM outbox ORDER BY id LIMIT 1`
  yield* Effect.forkScoped(Outbox.run("receipts", {
    next: sql.reactive(["outbox"], oldest).pipe(Stream.map(([row]) => row ?? null), Stream.changes),
    // The queue ignores an ID that it already has, so a row that is moved twice becomes one job.
    work: ({ transfer }) => queue.offer(transfer, { id: `receipt ${transfer}` }),
    done: ({ id }) => sql`DELETE FROM outbox WHERE id = ${id}`
  }))

  // The queue retries a failed job with backoff.
  yield* queue.take(send).pipe(Effect.ignoreCause({ log: "Warn" }), Effect.forever, Effect.forkScoped)
})

export const layer = Layer.effectDiscard(start).pipe(
  Layer.provide([PersistedQueue.layer, PersistedQueue.layerCleanup({ timeToLive: "1 day" })])
)
