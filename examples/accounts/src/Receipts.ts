/** A background job that sends a receipt for each transfer. Every node runs a worker. */
import { Effect, Layer, Schema } from "effect"
import { QueueWorker } from "effect-raft"
import { PersistedQueue } from "effect/persistence"

const queue = PersistedQueue.make({ name: "receipts", schema: Schema.String })

export const enqueue = (transfer: string) => Effect.flatMap(queue, ({ offer }) => offer(transfer))

/** Replace the log line with your mail service. A job may run twice, so pass `transfer` as an idempotency key. */
const execute = (transfer: string) => Effect.log(`sent the receipt for transfer ${transfer}`)

export const layer = Layer.merge(
  QueueWorker.make({ queue, execute }),
  PersistedQueue.layerCleanup({ timeToLive: "1 day" })
)
