/**
 * Draws what must belong to one alone: the number of a disk, of a cluster or of a change, and the key of a session.
 *
 * Programs may seed their random numbers, and then two runs draw the same ones. So each identity also depends on the
 * time, on who draws it, and on how many were drawn by the same clock before. In a simulation all of these come from
 * its seed, so a run can be repeated.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

/** A hash of 64 bits: FNV-1a. */
const hashOf = (text: string): bigint => {
  let hash = 0xcbf29ce484222325n
  for (let place = 0; place < text.length; place++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(text.charCodeAt(place))) * 0x100000001b3n)
  }
  return hash
}

/** How many identities were drawn by each clock. */
const drawn = new WeakMap<Clock.Clock, number>()

/** Makes a function that returns another number of 64 bits with each call. It has nothing of `Random`. */
const counter = (who: string, clock: Clock.Clock) => (): bigint => {
  const count = drawn.get(clock) ?? 0
  drawn.set(clock, count + 1)
  return hashOf(`${who} ${clock.currentTimeMillisUnsafe()} ${clock.monotonicTimeNanosUnsafe()} ${count}`)
}

/** Makes a function that draws eight bytes with each call. `who` draws them. */
export const drawer = Effect.fnUntraced(function*(who: string) {
  const next = counter(who, yield* Clock.Clock)
  const random = yield* Random.Random
  return () => {
    const own = new DataView(new ArrayBuffer(8))
    own.setBigUint64(0, next())
    const byteAt = (place: number) => own.getUint8(place) ^ Math.floor(256 * random.nextDoubleUnsafe())
    return Uint8Array.from({ length: 8 }, (_, place) => byteAt(place))
  }
})

/** Draws a whole number from `least` on, which JavaScript represents exactly. */
export const drawNumber = Effect.fnUntraced(function*(who: string, least = 1) {
  const chance = BigInt(yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER))
  const own = counter(who, yield* Clock.Clock)() >> 11n
  return least + Number((own ^ chance) % BigInt(Number.MAX_SAFE_INTEGER - least))
})
