/** With commit notices, a follower can acknowledge a command before the leader has committed it (`CommitNotice`). */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { isLeader } from "../../engine/data/State.ts"
import * as Engine from "../../engine/Engine.ts"
import type { Current } from "../driver/engineState.ts"

/** In milliseconds. The wait normally takes one round trip. */
const pollInterval = 2

/**
 * Waits until a leader has dispatched such commands to its state machine, for at most `timeout` milliseconds. A leader
 * without a quorum steps down after an election timeout, which also ends the wait.
 */
export const awaitAcknowledged = (current: Current, timeout: number): Effect.Effect<void> =>
  Effect.suspend(() => {
    const index = Engine.lastAcknowledgeable(current.state)
    if (index <= current.state.commit) return Effect.void
    return Effect.sync(() => current.state).pipe(
      Effect.repeat({
        schedule: Schedule.spaced(pollInterval),
        until: (state) => state.handed >= index || !isLeader(state)
      }),
      Effect.timeoutOption(timeout),
      Effect.asVoid
    )
  })
