/** Posts each delivery at least once. A subscriber recognizes a repeat by its `Idempotency-Key`. */
import { Effect } from "effect"
import { Outbox } from "effect-raft"
import { HttpBody, HttpClient } from "effect/http"
import { Webhooks } from "./Webhooks.ts"

export const layer = Outbox.layer({
  service: Webhooks,
  queue: "deliveries",
  execute: Effect.fnUntraced(function*({ body, url }, { id }) {
    const client = (yield* HttpClient.HttpClient).pipe(HttpClient.filterStatusOk, HttpClient.withScope)
    yield* client.post(url, { body: HttpBody.text(body), headers: { "idempotency-key": `${id}` } })
  }),
  concurrency: 100,
  timeout: "10 seconds"
})
