/**
 * Asks again for something that an election, or another operator, may stand in the way of.
 *
 * Only durations count, because somebody may set the clock of the machine.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"

/** How long the obstacle may last, and the pause between two attempts, in milliseconds. */
const patience = 10_000
const pause = 200

export interface Options<E> {
  /** Whether the reason may go away by itself. */
  readonly mayPass: (error: E) => boolean
  /** Whether the patience begins anew with this error. */
  readonly isNew?: (error: E) => boolean
}

/** Repeats the attempt, and fails with the last error once the patience is over. */
export const persist = Effect.fnUntraced(function*<A, E, R>(
  attempt: Effect.Effect<A, E, R>,
  { isNew = () => false, mayPass }: Options<E>
) {
  let begin = yield* Monotonic.now
  const again = Effect.fnUntraced(function*(error: E) {
    const time = yield* Monotonic.now
    if (isNew(error)) begin = time
    if (!mayPass(error) || time - begin >= patience) return yield* Effect.fail(error)
    yield* Effect.sleep(pause)
    return undefined
  })
  while (true) {
    const found = yield* Effect.matchEffect(attempt, {
      onFailure: again,
      onSuccess: (value) => Effect.succeed({ value })
    })
    if (found !== undefined) return found.value
  }
})
