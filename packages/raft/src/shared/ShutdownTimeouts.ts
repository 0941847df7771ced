/** The `shutdownTimeout` settings that are in force in this process, so that a shutdown on a signal cuts none short. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as PackageCopies from "./PackageCopies.ts"

declare const process: object | undefined

/** A running node, a node in its graceful shutdown, or running work that a shutdown is waiting for. */
export type Owner = "Node" | "StoppingNode" | "AwaitedWork"

const timeoutsOf = (owner: Owner) =>
  PackageCopies.stateOf(
    typeof process === "undefined" ? globalThis : process,
    `shutdownTimeouts/${owner}`,
    () => new Set<{ readonly millis: number }>()
  )

/** Registers a timeout until the scope closes. */
export const register = (owner: Owner, millis: number): Effect.Effect<void, never, Scope> =>
  Effect.suspend(() => {
    const timeouts = timeoutsOf(owner)
    const timeout = { millis }
    const add = Effect.sync(() => void timeouts.add(timeout))
    return Effect.acquireRelease(add, () => Effect.sync(() => timeouts.delete(timeout)))
  })

/** Registers a timeout while `wait` runs. */
export const during = (owner: Owner, millis: number, wait: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.scoped(Effect.andThen(register(owner, millis), wait))

/** The longest registered timeout in milliseconds, or 0. */
export const longest = (owner: Owner): number =>
  [...timeoutsOf(owner)].reduce((most, { millis }) => Math.max(most, millis), 0)

/** How long a shutdown waits for open requests, and a reload for pending promises, in milliseconds. */
export const drainTimeout = (): number => Math.max(5000, longest("Node"))
