/** The runners' workload: a workflow per order, a queue of parcels, and a cron job. */
import * as Stores from "@effect-raft/stores"
import { Console, Cron, Effect, Layer, Schedule, Schema } from "effect"
import { QueueWorker, ReplicatedCron } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableClock, Workflow } from "effect/workflow"

export const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const Parcels = PersistedQueue.make({ name: "parcels", schema: Schema.String })

/**
 * A stand-in for a payment service. If a runner dies before it records a charge, the next runner repeats the charge. A
 * real service must therefore use the order ID as an idempotency key.
 */
const charge = (id: string) => Console.log(`charges ${id}`)

/** Charges immediately, gives the customer a few seconds to cancel, and then enqueues the parcel. */
const orders = Order.toLayer(Effect.fnUntraced(function*({ id }) {
  const parcels = yield* Parcels
  yield* Activity.make({ name: "charge", execute: charge(id) })
  yield* DurableClock.sleep({ name: "time to cancel", duration: "5 seconds", inMemoryThreshold: 0 })
  // Fails while there is no leader. Retries are safe, because the queue deduplicates by ID.
  const offer = Effect.retry(parcels.offer(id, { id }), Schedule.spaced("1 second"))
  yield* Activity.make({ name: "pack", execute: Effect.orDie(offer) })
  return `${id} is packed`
}))

/** Sends parcels one at a time. If a runner dies, its parcel goes to another runner. */
const sending = QueueWorker.make({ queue: Parcels, execute: (id) => Console.log(`sends ${id}`) })

const report = ReplicatedCron.make({
  name: "report",
  cron: Cron.parseUnsafe("*/10 * * * * *"),
  execute: Console.log("writes the report of the last 10 seconds")
})

export const layer = Layer.mergeAll(orders, sending, report).pipe(Layer.provide(Stores.layerQueues()))
