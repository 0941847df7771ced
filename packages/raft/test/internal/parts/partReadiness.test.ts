/** When the readiness probe stops waiting for a slow part. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { unlessSlow } from "../../../src/internal/parts/partReadiness.ts"

const make = () => {
  const part = { isSlow: true }
  const run = unlessSlow({ isSlow: () => part.isSlow })
  /** Returns an effect that reports whether the probe has ended after another second. */
  const start = (probe: Effect.Effect<unknown, string>) =>
    Effect.map(
      Effect.forkChild(run(probe, Effect.void)),
      (fiber) => Effect.map(TestClock.adjust(1000), () => fiber.pollUnsafe() !== undefined)
    )
  return { part, start }
}

it.effect("a node waits for a slow part until one probe has succeeded", () =>
  Effect.gen(function*() {
    const { start } = make()
    yield* yield* start(Effect.fail("no leader"))
    assert.isFalse(yield* yield* start(Effect.never))
    yield* yield* start(Effect.void)
    assert.isTrue(yield* yield* start(Effect.never))
  }))

it.effect("a later probe waits for the part, until the part turns out to be slow", () =>
  Effect.gen(function*() {
    const { part, start } = make()
    yield* yield* start(Effect.void)
    part.isSlow = false
    const hasEnded = yield* start(Effect.never)
    assert.isFalse(yield* hasEnded)
    part.isSlow = true
    assert.isTrue(yield* hasEnded)
  }))
