/** Exports the gauges of a queue on each member. They need no worker, whose absence they must reveal. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { OnHost } from "../service/definition/fieldOperations.ts"
import { exportGauges } from "../work/workGauges.ts"
import { namesOf, overview } from "./operator.ts"

type Query = (payload: object, options: object) => Effect.Effect<unknown, unknown>

export const of = (field: string): OnHost => (service, client) => {
  // The queue's schema has added this query, which the client's type omits.
  const query: Query = Reflect.get(client, namesOf(field).overview)
  return exportGauges(Effect.gen(function*() {
    const reply = yield* query({ limit: 0 }, { consistency: "stale" })
    const { dead, oldestWaiting, running, waiting } = yield* Schema.decodeUnknownEffect(overview.success)(reply)
    return [{ kind: "outbox", name: `${service}.${field}`, waiting, running, failed: dead, oldestWaiting }]
  }))
}
