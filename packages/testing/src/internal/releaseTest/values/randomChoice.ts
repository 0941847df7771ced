/** Random choices from a seeded generator. */
import type * as Random from "effect/Random"

/** Picks a random element of a non-empty list. */
export const pick = <A>(all: ReadonlyArray<A>, random: Random.Random): A | undefined =>
  all[Math.floor(random.nextDoubleUnsafe() * all.length)]
