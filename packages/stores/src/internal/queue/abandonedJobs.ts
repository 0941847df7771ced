/** Reports the jobs whose last lease has expired. The state machine fails them, so no worker is left to do that. */
import * as Work from "effect-raft/integration/Work"
import { Raft } from "effect-raft/Raft"
import * as Polling from "effect-raft/shared/Polling"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { Queues } from "./queuesService.ts"

/** In milliseconds. */
const pollInterval = 30_000

/** Every member follows the failures, so that a new leader continues. Only the leader logs them. */
export const report = Effect.gen(function*() {
  const queues = yield* Queues
  const raft = Option.getOrUndefined(yield* Effect.serviceOption(Raft))
  if (raft === undefined) return
  let after: readonly [number, string, string] | null = null
  const poll = Effect.gen(function*() {
    // The first query waits for the replay, whose failures were reported before the restart.
    const { elements, next } = yield* queues.Abandoned({ after }, after === null ? {} : { consistency: "stale" })
    const { id, leader } = yield* raft.status
    if (leader === undefined) return
    after = next
    if (leader !== id) return
    for (const { id, queue: name } of elements) {
      yield* Work.reportFailure({ kind: "queue", name }, id, Work.leaseExpired)
    }
  })
  yield* Effect.ignore(poll).pipe(Effect.andThen(Polling.sleep(pollInterval)), Effect.forever, Effect.forkScoped)
})
