/** Exports the gauges of a queue on each member. They need no worker, whose absence they must reveal. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Monotonic from "../../shared/Monotonic.ts"
import type { OnHost } from "../service/definition/fieldOperations.ts"
import { exportGauges } from "../work/workGauges.ts"
import { namesOf, overview } from "./operator.ts"

type Query = (payload: object, options: object) => Effect.Effect<unknown, unknown>

export const of = (field: string): OnHost => (service, client) => {
  // The queue's schema has added this query, which the client's type omits.
  const query: Query = Reflect.get(client, namesOf(field).overview)
  // A run is timed from the first collection in which it is the oldest. Its due time would include the wait for a slot.
  let oldestRun: { readonly round: number | null; readonly seenAt: number } = { round: null, seenAt: 0 }
  return exportGauges(Effect.gen(function*() {
    const reply = yield* query({ limit: 0 }, { consistency: "stale" })
    const { dead, heads, oldestWaiting, running, waiting } = yield* Schema.decodeUnknownEffect(overview.success)(reply)
    const now = yield* Monotonic.now
    const round = heads?.oldestRound ?? null
    if (round === null || round !== oldestRun.round) oldestRun = { round, seenAt: now }
    const oldestBlocked = Math.max(heads?.failingFor ?? 0, now - oldestRun.seenAt)
    return [{
      kind: "outbox",
      name: `${service}.${field}`,
      waiting,
      running,
      failed: dead,
      oldestWaiting,
      oldestBlocked
    }]
  }))
}
