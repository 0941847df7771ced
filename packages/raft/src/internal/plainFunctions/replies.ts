/** Converts the `apply` functions of `StateMachine.make` and `makeBatched` to an effect that finishes their work. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Unfinished from "../../shared/Unfinished.ts"
import type { Command } from "../machineContract/command.ts"

type Replies = ReadonlyArray<unknown>

/** Finishes each command before it starts the next, and stops after a reply for which `isLast` holds. */
export const ofEach = (
  commands: ReadonlyArray<Command>,
  apply: (command: Command) => unknown,
  isLast: (reply: unknown) => boolean
): Effect.Effect<Replies> => {
  const replies: Array<unknown> = []
  const proceed = (): Effect.Effect<Replies> => {
    while (true) {
      const command = commands[replies.length]
      if (command === undefined || isLast(replies.at(-1))) return Effect.succeed(replies)
      const reply = apply(command)
      if (Unfinished.is(reply)) return Effect.flatMap(Unfinished.finish(reply), resume)
      replies.push(reply)
    }
  }
  const resume = (reply: unknown) => {
    replies.push(reply)
    return proceed()
  }
  return proceed()
}

/** The result for a batch is an array, so an `Exit` is not a reply here. */
export const ofBatch = (
  result: Replies | PromiseLike<Replies> | Effect.Effect<Replies, unknown>
): Effect.Effect<Replies> => {
  if (Effect.isEffect(result)) return Effect.orDie(result)
  return Predicate.hasProperty(result, "then")
    ? Effect.uninterruptible(Effect.promise(() => result))
    : Effect.succeed(result)
}
