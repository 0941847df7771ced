/**
 * Detects and logs process pauses.
 *
 * A pause means that the machine was suspended, the process was stopped, or other code blocked the event loop. The node
 * could not respond meanwhile, so the other members may have elected a new leader. Only the node itself can detect the
 * pause.
 */
import * as Effect from "effect/Effect"
import type { State } from "../../../engine/data/State.ts"
import type { Oversleep } from "../../driver/timer.ts"

export interface Options {
  readonly current: { readonly state: Pick<State, "id" | "settings"> }
  /** Whether the state machine has blocked the event loop since the given time. That case has its own warning. */
  readonly hasBlockedLoopSince: (since: number) => boolean
}

/** Logs a warning if a timer fired at least an election timeout late. */
export const warnIfPaused =
  ({ current, hasBlockedLoopSince }: Options) =>
  ({ startedAt, millis }: Oversleep): Effect.Effect<void> | undefined => {
    const { id, settings: { electionTimeout } } = current.state
    if (millis < electionTimeout || hasBlockedLoopSince(startedAt)) return undefined
    const reason = "its machine or process was paused, its clock was set forward, or other work blocked the event loop"
    return Effect.logWarning(`${id} did not run for ${Math.round(millis)} ms: ${reason}`)
  }
