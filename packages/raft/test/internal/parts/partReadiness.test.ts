/** When the readiness probe stops waiting for a slow part. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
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

it.effect("a later probe fails if the check that applies to it fails", () =>
  Effect.gen(function*() {
    const part = { isSlow: false }
    const run = unlessSlow({ isSlow: () => part.isSlow })
    const noLeader = Effect.fail("no leader")
    yield* run(Effect.void, noLeader)
    assert.strictEqual(yield* Effect.flip(run(noLeader, Effect.void)), "no leader")
    const waiting = yield* Effect.forkChild(Effect.flip(run(Effect.never, noLeader)), { startImmediately: true })
    part.isSlow = true
    yield* TestClock.adjust(1000)
    assert.deepStrictEqual(waiting.pollUnsafe(), Exit.succeed("no leader"))
    assert.strictEqual(yield* Effect.flip(run(Effect.void, noLeader)), "no leader")
  }))

it.effect("a part that never reports slow work always gets the probe", () =>
  Effect.gen(function*() {
    const probe = unlessSlow({ isSlow: undefined })(Effect.succeed("probe"), Effect.succeed("instead"))
    assert.deepStrictEqual([yield* probe, yield* probe], ["probe", "probe"])
  }))

it.effect("a waiting probe checks for slow work ten times per second", () =>
  Effect.gen(function*() {
    let checks = 0
    const isSlow = () => {
      checks++
      return false
    }
    const run = unlessSlow({ isSlow })
    yield* run(Effect.void, Effect.void)
    yield* Effect.forkChild(run(Effect.never, Effect.void), { startImmediately: true })
    checks = 0
    yield* TestClock.adjust(1000)
    assert.strictEqual(checks, 10)
  }))
