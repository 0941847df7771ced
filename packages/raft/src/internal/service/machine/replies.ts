/** The replies that the typed services' state machine gives to commands. */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { CommandFailed } from "../../../StateMachine.ts"

/** The reply of a command that failed with a declared error. */
export class ExpectedError extends Data.Class<{ readonly error: unknown }> {}

/** Whether the reply is a declared error. */
export const isExpectedError = (reply: unknown): reply is { readonly error: unknown } => reply instanceof ExpectedError

/** Converts a reply of `apply` to the caller's result. */
export const replyOf = (reply: unknown): Effect.Effect<unknown, unknown> =>
  reply instanceof ExpectedError ? Effect.fail(reply.error) : Effect.succeed(reply)

/** Whether a reply means that the command changed nothing. */
export const isWithoutEffect = (reply: unknown): boolean =>
  reply instanceof ExpectedError || reply instanceof CommandFailed
