/** Limits the large request bodies that a route reads concurrently. The others wait in their sockets. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Semaphore from "effect/Semaphore"

/** A body of at most `smallBytes` never waits. Larger ones share `maxBytes`. */
const smallBytes = 64 * 1024
const maxBytes = 8 * 1024 * 1024

/** A body stops counting after this many milliseconds, so that a stalled client does not block the others. */
const maxTurn = 1000

export type InTurn = <A, E>(contentLength: number, read: Effect.Effect<A, E>) => Effect.Effect<A, E>

/** A body of unknown length (`NaN`) does not wait either. */
export const make = (): InTurn => {
  const bytes = Semaphore.makeUnsafe(maxBytes)
  return (contentLength, read) => {
    if (!(contentLength > smallBytes)) return read
    const started = Effect.tap(Effect.forkChild(read), (fiber) => Effect.timeoutOption(Fiber.await(fiber), maxTurn))
    return Effect.flatMap(bytes.withPermits(Math.min(contentLength, maxBytes))(started), Fiber.join)
  }
}
