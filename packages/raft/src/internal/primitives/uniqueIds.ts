/**
 * Generates unique IDs for disks, clusters, changes and sessions.
 *
 * If an application seeds its random number generator, two runs produce the same numbers. Each ID therefore
 * also depends on the time, a caller-supplied label, and a counter per clock. In a simulation, all of these derive from
 * the simulation's seed, so runs stay deterministic.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as PackageCopies from "../../shared/PackageCopies.ts"

/** The 64-bit FNV-1a hash. */
const hashOf = (text: string): bigint => {
  let hash = 0xcbf29ce484222325n
  for (let index = 0; index < text.length; index++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(index))) * 0x100000001b3n)
  }
  return hash
}

/** The number of IDs generated with each clock. */
const counts = () => PackageCopies.stateOf(globalThis, "idCounts", () => new WeakMap<Clock.Clock, number>())

/** Creates a generator of distinct 64-bit numbers that does not depend on `Random`. */
const counter = (label: string, clock: Clock.Clock) => (): bigint => {
  const count = counts().get(clock) ?? 0
  counts().set(clock, count + 1)
  return hashOf(`${label} ${clock.currentTimeMillisUnsafe()} ${clock.monotonicTimeNanosUnsafe()} ${count}`)
}

/** Creates a generator of unique 8-byte IDs. `label` identifies the caller. */
export const makeGenerator = Effect.fnUntraced(function*(label: string) {
  const next = counter(label, yield* Clock.Clock)
  const random = yield* Random.Random
  return () => {
    const unique = new DataView(new ArrayBuffer(8))
    unique.setBigUint64(0, next())
    const byteAt = (index: number) => unique.getUint8(index) ^ Math.floor(256 * random.nextDoubleUnsafe())
    return Uint8Array.from({ length: 8 }, (_, index) => byteAt(index))
  }
})

/** Generates a unique safe integer that is at least `min`. */
export const generateNumber = Effect.fnUntraced(function*(label: string, min = 1) {
  const random = BigInt(yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER))
  const unique = counter(label, yield* Clock.Clock)() >> 11n
  return min + Number((unique ^ random) % BigInt(Number.MAX_SAFE_INTEGER - min))
})
