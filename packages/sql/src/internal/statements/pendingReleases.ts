/** Releases reservations in the background, so that an interrupted transaction ends without waiting for the network. */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { Scope } from "effect/Scope"

/** How long a closing client or member waits for its releases, in milliseconds. */
const closeTimeout = 1000

export type Fork = (release: Effect.Effect<unknown>) => Effect.Effect<void>

export const make: Effect.Effect<Fork, never, Scope> = Effect.gen(function*() {
  const fibers = yield* FiberSet.make()
  yield* Effect.addFinalizer(() =>
    Effect.flatMap(
      FiberSet.size(fibers),
      (size) => size === 0 ? Effect.void : Effect.timeoutOption(FiberSet.awaitEmpty(fibers), closeTimeout)
    )
  )
  return (release) => Effect.asVoid(FiberSet.run(fibers, release))
})
