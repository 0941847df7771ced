/**
 * Lets a caller continue synchronously if an effect has already succeeded.
 *
 * An `Exit` is an effect that is already complete. Most in-memory writes and most command batches return an `Exit`, and
 * running a fiber for them would cost more than the work itself.
 */
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { StateMachine } from "../../StateMachine.ts"
import * as Attachment from "./attachment.ts"

export const hasSucceeded = <A, E>(effect: Effect.Effect<A, E>): effect is Exit.Success<A, E> =>
  Exit.isExit(effect) && Exit.isSuccess(effect)

/**
 * A synchronous variant of a state machine's `read`, which saves a third of a query's CPU time. The variant is attached
 * to the `read` function itself. If a wrapper replaces `read`, the variant is dropped too, so no query bypasses the
 * wrapper.
 */
export const read = Attachment.make<StateMachine["Service"]["read"]>("readEagerly")
