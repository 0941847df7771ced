/**
 * Logs that this node did not run for a while.
 *
 * The machine was suspended, the process was stopped, or something else in the process took the event loop. The node
 * could not answer meanwhile, and the others may have elected another leader. Only the node itself can tell.
 */
import * as Effect from "effect/Effect"
import type { State } from "../../../engine/data/State.ts"
import type { Late } from "../../driver/timer.ts"

export interface Options {
  readonly current: { readonly state: Pick<State, "id" | "settings"> }
  /** Whether the state machine has taken so long since then. The log tells that in a line of its own. */
  readonly hasSaidWhy: (since: number) => boolean
}

/** Judges a sleep that was over too late. */
export const judge =
  ({ current, hasSaidWhy }: Options) => ({ begin, millis }: Late): Effect.Effect<void> | undefined => {
    const { id, settings: { electionTimeout } } = current.state
    if (millis < electionTimeout || hasSaidWhy(begin)) return undefined
    const why = "its machine or its process was paused, its clock was set ahead, or other work took the event loop"
    return Effect.logWarning(`${id} did not run for ${Math.round(millis)} ms: ${why}`)
  }
