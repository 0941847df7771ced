import { assert, describe, it } from "@effect/vitest"
import type { Clock } from "effect"
import { Effect } from "effect"
import { EngineClock } from "../../../src/internal/clocks/engineClock.ts"

/** A monotonic clock and a wall clock, both controlled by the test. */
const platform = () => {
  let monotonic = 1000
  let wall = 1_000_000
  let suspension = 0
  const clock: Clock.Clock = {
    sleep: () => Effect.never,
    currentTimeMillisUnsafe: () => wall,
    currentTimeMillis: Effect.sync(() => wall),
    currentTimeNanosUnsafe: () => BigInt(wall) * 1_000_000n,
    currentTimeNanos: Effect.sync(() => BigInt(wall) * 1_000_000n),
    monotonicTimeNanosUnsafe: () => {
      const seen = monotonic
      wall += suspension
      monotonic += suspension
      suspension = 0
      return BigInt(seen) * 1_000_000n
    },
    monotonicTimeNanos: Effect.sync(() => BigInt(monotonic) * 1_000_000n)
  }
  return {
    clock,
    /** Suspends the process right after the next read of the monotonic clock. */
    suspend: (millis: number) => {
      suspension = millis
    },
    pass: (millis: { readonly monotonic: number; readonly wall: number }) => {
      monotonic += millis.monotonic
      wall += millis.wall
    }
  }
}

describe("the engine's clock", () => {
  it("follows the monotonic clock", () => {
    const { clock, pass } = platform()
    const time = new EngineClock(clock)
    pass({ monotonic: 70, wall: 71 })
    assert.strictEqual(time.now(), 1070)
  })

  it("includes the time of a suspension, during which the monotonic clock was stopped", () => {
    const { clock, pass } = platform()
    const time = new EngineClock(clock)
    pass({ monotonic: 10, wall: 60_010 })
    assert.strictEqual(time.now(), 61_010)
    pass({ monotonic: 5, wall: 5 })
    assert.strictEqual(time.now(), 61_015)
  })

  it("does not double-count a suspension between the two clock reads", () => {
    const { clock, pass, suspend } = platform()
    const time = new EngineClock(clock)
    pass({ monotonic: 10, wall: 10 })
    suspend(5000)
    assert.strictEqual(time.now(), 1010)
    pass({ monotonic: 10, wall: 10 })
    assert.strictEqual(time.now(), 6020)
  })

  it("includes a suspension after the wall clock was set back", () => {
    const { clock, pass } = platform()
    const time = new EngineClock(clock)
    pass({ monotonic: 10, wall: -3_600_000 })
    assert.strictEqual(time.now(), 1010)
    pass({ monotonic: 10, wall: 60_010 })
    assert.strictEqual(time.now(), 61_020)
  })

  it("never runs backwards, however the wall clock is set", () => {
    const { clock, pass } = platform()
    const time = new EngineClock(clock)
    pass({ monotonic: 10, wall: -3_600_000 })
    assert.strictEqual(time.now(), 1010)
    pass({ monotonic: 10, wall: 10 })
    assert.strictEqual(time.now(), 1020)
  })
})
