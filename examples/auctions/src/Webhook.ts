/** Posts the events to a webhook: in batches, in order, and at least once. One node at a time does this work. */
import { Array, Config, Effect, Layer, Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"
import { HttpClient, HttpClientRequest } from "effect/http"
import { AuctionEvent, keyOf } from "./Model.ts"
import { Auctions } from "./service/Auctions.ts"

const withEvents = HttpClientRequest.schemaBodyJson(
  Schema.Array(Schema.Struct({ key: Schema.String, ...AuctionEvent.fields }))
)

const withKey = (event: AuctionEvent) => {
  const { activity, createdAt, id } = event
  return { key: keyOf(event), id, createdAt, activity }
}

export const layer = Layer.unwrap(Effect.gen(function*() {
  const url = yield* Config.URL("WEBHOOK_URL")
  const client = (yield* HttpClient.HttpClient).pipe(HttpClient.filterStatusOk, HttpClient.withScope)
  const auctions = yield* Auctions
  return Outbox.make({
    name: "webhook",
    next: Replicated.watch(Auctions, "Undelivered"),
    execute: (events) => Effect.flatMap(withEvents(HttpClientRequest.post(url), events.map(withKey)), client.execute),
    done: (events) => auctions.MarkDelivered({ id: Array.lastNonEmpty(events).id }),
    timeout: "10 seconds",
    // After a crash, another node takes over when the lease expires.
    lease: "5 seconds"
  })
}))
