/** A background job that sends a receipt for each transfer. Every node runs a worker. */
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"

const queue = PersistedQueue.make({ name: "receipts", schema: Schema.String })

export const enqueue = (transfer: string) => Effect.flatMap(queue, ({ offer }) => offer(transfer))

/** Replace the log line with your mail service. A job may run twice, so pass `transfer` as an idempotency key. */
const send = (transfer: string) => Effect.log(`sent the receipt for transfer ${transfer}`)

/** The queue retries a failed job with backoff. */
const work = Effect.flatMap(queue, ({ take }) => take(send).pipe(Effect.ignoreCause({ log: "Warn" }), Effect.forever))

export const layer = Layer.effectDiscard(Effect.forkScoped(work)).pipe(
  Layer.provide(PersistedQueue.layerCleanup({ timeToLive: "1 day" }))
)
