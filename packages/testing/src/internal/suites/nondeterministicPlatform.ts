/**
 * Fake clocks and random numbers that depend on a seed. They expose a nondeterministic state machine, because its
 * results change with the seed.
 *
 * `platform` replaces globals while an effect runs. The effect must not suspend, or other code would see the replaced
 * globals.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"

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

/** Returns a running clock whose time depends on the seed. */
const clock = (seed: number): Clock.Clock => {
  const next = counter(seed)
  const nanos = () => BigInt(next()) * 1_000_000n
  return {
    currentTimeMillisUnsafe: next,
    currentTimeMillis: Effect.sync(next),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.die(new Error(`a state machine must not sleep, but it slept for ${Duration.format(duration)}`))
  }
}

/** A month plus a few hours, so that the day and the hour also differ between seeds. */
const month = 2_700_000_000

/** Returns a `Date` constructor that reads the current time from `now`. */
const dateAt = (now: () => number): DateConstructor =>
  new Proxy(globalThis.Date, {
    apply: (Original) => new Original(now()).toString(),
    construct: (Original, args, newTarget) =>
      args.length === 0 ? new Original(now()) : Reflect.construct(Original, args, newTarget)
  })

/** Runs an effect with `Date`, `Math.random` and `performance.now` derived from the seed. */
export const platform = <A, E>(seed: number, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    const next = counter(seed)
    const now = () => (seed % 1000) * month + next()
    const { Date: Original, performance: perf } = globalThis
    const before = { now: Original.now, random: globalThis.Math.random, performance: perf?.now }
    // Patch both `Date.now` and `Date`, because some code holds a reference to the original constructor.
    Original.now = now
    globalThis.Date = dateAt(now)
    globalThis.Math.random = () => (next() % 10_007) / 10_007
    if (perf !== undefined) perf.now = now
    return Effect.ensuring(
      effect,
      Effect.sync(() => {
        globalThis.Date = Original
        Original.now = before.now
        globalThis.Math.random = before.random
        if (perf !== undefined && before.performance !== undefined) perf.now = before.performance
      })
    )
  })

/** Runs the effect with a clock and random numbers that depend on the seed, including the platform's globals. */
export const withSeededPlatform = <A, E>(seed: number, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  platform(
    seed,
    effect.pipe(Random.withSeed(`${seed}`), Effect.provideService(Clock.Clock, clock(seed)))
  )
