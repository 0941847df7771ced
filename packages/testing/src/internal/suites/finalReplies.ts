/** Resolves `PendingReply` placeholders. Unresolved placeholders would all compare as equal. */
import * as Part from "effect-raft/Part"
import type { Command } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"

/** Applies commands, and waits for the replies that the state machine computes in the background. */
export const finalReplies = (
  machine: Pick<Part.Machine, "apply">,
  commands: ReadonlyArray<Command>
): Effect.Effect<ReadonlyArray<unknown>> =>
  Effect.flatMap(
    machine.apply(commands),
    Effect.forEach((reply) => reply instanceof Part.PendingReply ? reply.reply : Effect.succeed(reply))
  )
