/**
 * Encodes and decodes a state until it stops changing. This is for a state that the rule has not accepted: an initial
 * state, or a state from before normalization.
 *
 * One round trip may not suffice: a price of 0.58 that is stored as `Math.floor(100 * price)` is restored as 0.57, and
 * then as 0.56. A member that restored a snapshot would be one round trip ahead of the other members.
 */
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import type { Conversion } from "../../state/snapshot/partCodec.ts"
import { roundTrip, type StateCodec } from "../format/stateMigrations.ts"

const maxRoundTrips = 16

/** A computation that yields whenever other fibers may run. */
export type Steps<A> = Generator<Uint8Array, A>

/** Returns a state as a snapshot restores it. */
export const restored = <S>({ encode, read }: StateCodec<S>, state: S, conversion: Conversion): Steps<S> =>
  roundTrip(encode(state, conversion), (source) => read(source, conversion))

/** Concatenates the chunks of a state hash. */
export function* textOf(hash: Iterable<Uint8Array>): Steps<string> {
  let text = ""
  for (const chunk of hash) {
    text += chunk.join()
    yield chunk
  }
  return text
}

/** Returns the original state if it cannot be encoded, or if it still changes after `maxRoundTrips`. */
export function* stabilize(snapshots: StateCodec, state: unknown): Steps<unknown> {
  const hashOf = (value: unknown) => textOf(snapshots.keep(value, "normalized").bytes())
  try {
    for (let count = 0, current = state, hash = yield* hashOf(state); count <= maxRoundTrips; count++) {
      const previous = hash
      current = yield* restored(snapshots, current, "tolerant")
      hash = yield* hashOf(current)
      if (hash === previous) return current
    }
  } catch (error) {
    if (isExhaustion(error)) throw error
  }
  return state
}
