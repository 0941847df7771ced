/** Enables optional features through internal commands. Requests must keep working while a feature is disabled. */
import * as InternalCommands from "effect-raft/shared/InternalCommands"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import { orFallback } from "./retry.ts"

/** The delay before a rejected command is sent again, in milliseconds. */
const retryInterval = 5000

/**
 * Sends an internal command. Returns false if a member lacks support for the command, or if an HTTP route's `allows`
 * forbids it, which the client reports as a defect.
 */
export const tryEnable = (client: object, tag: string) =>
  orFallback(Effect.as(InternalCommands.send(client, tag), true), Effect.succeed(false)).pipe(
    Effect.catchDefect(() => Effect.succeed(false))
  )

/** Creates a cached `tryEnable`. A success is cached forever, and a rejection for `retryInterval`. */
export const make = (client: object, tag: string) => {
  let [isEnabled, retryAt] = [false, Number.NEGATIVE_INFINITY]
  return Effect.gen(function*() {
    if (isEnabled || (yield* Monotonic.now) < retryAt) return isEnabled
    if (yield* tryEnable(client, tag)) isEnabled = true
    else retryAt = (yield* Monotonic.now) + retryInterval
    return isEnabled
  })
}
