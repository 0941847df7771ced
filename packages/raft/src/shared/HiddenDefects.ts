/**
 * An exception's message may quote other users' data, so an HTTP client gets a notice, and the log gets the exception.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"

/** What the client gets instead of the message. */
export const notice = "an exception was thrown, and the node's log has its message"

export const log = (defect: unknown): Effect.Effect<void> =>
  Effect.logError("the request of an HTTP client caused an exception", Cause.die(defect))
