/** Exports the number of requests, workflows, cron job runs and queue elements as metrics on each cluster member. */
import * as Work from "effect-raft/integration/Work"
import { Raft } from "effect-raft/Raft"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { work } from "../Overview.ts"
import { Queues } from "./queue/queuesService.ts"

/** The first ready element of a queue, and the monotonic time at which a collection first found it there. */
interface Head {
  readonly place: number
  readonly since: number
}

/** Updates the gauges periodically until the scope closes. Does nothing on a remote client. */
export const make = Effect.gen(function*() {
  if (Option.isNone(yield* Effect.serviceOption(Raft))) return
  const queues = yield* Queues
  const heads = new Map<string, Head>()
  /** A requeued element has no stored time, but has waited at least since it was first seen. */
  const oldestWaiting = Effect.fnUntraced(function*(queue: string) {
    const first = yield* queues.FirstReady({ queue }, { consistency: "stale" })
    const before = heads.get(queue)
    heads.delete(queue)
    if (first === null) return 0
    const now = yield* Monotonic.now
    const head = before?.place === first.place ? before : { place: first.place, since: now }
    heads.set(queue, head)
    return Math.max(first.age, now - head.since)
  })
  const sampleOf = Effect.fnUntraced(function*(counts: Work.WorkSample) {
    return counts.kind === "queue" ? { ...counts, oldestWaiting: yield* oldestWaiting(counts.name) } : counts
  })
  yield* Work.exportGauges(Effect.flatMap(work, Effect.forEach((counts) => sampleOf(counts))))
})
