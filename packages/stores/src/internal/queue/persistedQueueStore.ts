/** Effect's `PersistedQueueStore` over the replicated queues. */
import * as Turns from "effect-raft/shared/Turns"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { expirationOf, millisOf } from "../durations.ts"
import type { Options } from "../options.ts"
import { orEarlier } from "../retry.ts"
import { ask } from "./queueRequests.ts"
import { Queues } from "./queuesService.ts"
import { Workers } from "./workers.ts"

// Package managers install this package beside `effect` 4.1, because the other packages of the project work with it.
if (!("isDeadLetterCause" in PersistedQueue)) throw new Error("@effect-raft/stores needs `effect` 4.2 or later")

type Store = PersistedQueue.PersistedQueueStore["Service"]

/** So many elements are forgotten by one command. */
const bite = 500

const offerTo = (queues: Queues["Service"]): Store["offer"] =>
  Effect.fnUntraced(function*({ deduplicate, delay = Duration.zero, element, id, isCustomId, name: queue }) {
    const offered = { queue, id, text: JSON.stringify(element), delay: millisOf(delay) }
    const isRenewable = deduplicate === "untilExecuted"
    const offer = queues.Offer({ ...offered, isRenewable })
    if (isCustomId) {
      // It may be executed and forgotten before an answer that got lost is asked for again.
      const ticket = yield* Turns.drawTicket
      return yield* ask(orEarlier(queues.Offer({ ...offered, isRenewable, ticket }), offer))
    }
    const isIn = yield* ask(orEarlier(queues.Add(offered), Effect.as(offer, true)))
    if (isIn) return
    const message = `another element of ${queue} has the id ${id}, so this one was not added`
    return yield* new PersistedQueue.PersistedQueueError({ message })
  })

/** The store over the service of a node, or of a client outside of the cluster. */
export const layer = (
  { lease = "90 seconds" }: Pick<Options, "lease">
): Layer.Layer<PersistedQueue.PersistedQueueStore, never, Queues> => {
  const millis = expirationOf("lease", lease, 1)
  return Layer.effect(
    PersistedQueue.PersistedQueueStore,
    Effect.map(Queues, (queues) => {
      const forget = (status: "done" | "failed", age: Duration.Duration) =>
        ask(queues.Forget({ status, age: millisOf(age), limit: bite })).pipe(
          Effect.repeat({ while: (count) => count === bite })
        )
      return PersistedQueue.PersistedQueueStore.of({
        offer: offerTo(queues),
        take: new Workers(queues, millis).take,
        cleanup: ({ failedTimeToLive, timeToLive }) =>
          Effect.gen(function*() {
            yield* forget("done", timeToLive)
            if (failedTimeToLive !== undefined) yield* forget("failed", failedTimeToLive)
          })
      })
    })
  )
}
