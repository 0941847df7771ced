/**
 * A platform whose time and random numbers differ for each seed. It finds state machines that depend on them.
 *
 * `platform` replaces globals while an effect runs. The effect must not wait for anything, because other code would see
 * the replaced globals.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"

interface Platform {
  Date: DateConstructor
  readonly Math: { random: () => number }
  readonly performance?: { now: () => number }
}

declare const globalThis: Platform

/** Returns a function whose results differ for each call and each seed. */
const counter = (seed: number) => {
  let count = 0
  return () => {
    count++
    return seed * 1_000_003 + count * 7919
  }
}

/** A running clock with another time for each seed. */
export const clock = (seed: number): Clock.Clock => {
  const next = counter(seed)
  const nanos = () => BigInt(next()) * 1_000_000n
  return {
    currentTimeMillisUnsafe: next,
    currentTimeMillis: Effect.sync(next),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) => Effect.die(new Error(`a state machine must not wait, for ${Duration.format(duration)}`))
  }
}

/** A month and some hours, so that even the day and the hour differ for each seed. */
const month = 2_700_000_000

/** The constructor of dates, for which it is always `now`. */
const dateAt = (now: () => number): DateConstructor =>
  new Proxy(globalThis.Date, {
    apply: (Original) => new Original(now()).toString(),
    construct: (Original, given, asked) =>
      given.length === 0 ? new Original(now()) : Reflect.construct(Original, given, asked)
  })

/** Runs an effect while dates, `Math.random` and `performance.now` are others for each seed. */
export const platform = <A, E>(seed: number, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    const next = counter(seed)
    const now = () => (seed % 1000) * month + next()
    const { Date: Original, performance: watch } = globalThis
    const before = { now: Original.now, random: globalThis.Math.random, performance: watch?.now }
    // Some code has kept the constructor, and some asks for it each time.
    Original.now = now
    globalThis.Date = dateAt(now)
    globalThis.Math.random = () => (next() % 10_007) / 10_007
    if (watch !== undefined) watch.now = now
    return Effect.ensuring(
      effect,
      Effect.sync(() => {
        globalThis.Date = Original
        Original.now = before.now
        globalThis.Math.random = before.random
        if (watch !== undefined && before.performance !== undefined) watch.now = before.performance
      })
    )
  })
