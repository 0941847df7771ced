import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Deadlines from "../../../../src/internal/primitives/deadlines.ts"
import { RetryPolicy, timeoutOf } from "../../../../src/internal/remote/client/retryPolicy.ts"
import { nowOf } from "../../../../src/shared/Monotonic.ts"
import { setBack } from "../../../fixtures/SetClock.ts"

it("an attempt's timeout grows with the request size, and doubles after each timeout", () => {
  const policy = new RetryPolicy()
  assert.strictEqual(policy.limit(1000, 0), 1500)
  assert.strictEqual(policy.limit(1000, 640_000), 11_500)
  policy.failed({ isTimeout: true })
  policy.failed({})
  assert.strictEqual(policy.limit(1000, 0), 2000)
  policy.succeeded()
  assert.strictEqual(policy.limit(1000, 0), 1500)
  for (let count = 0; count < 100; count++) policy.failed({ isTimeout: true })
  assert.strictEqual(policy.limit(1000, 0), 33_000)
})

it("a retry is skipped if too little time remains for a definite outcome", () => {
  const policy = new RetryPolicy()
  assert.isTrue(policy.isWorthwhile(10))
  policy.failed({})
  assert.isFalse(policy.isWorthwhile(99))
  assert.isTrue(policy.isWorthwhile(100))
})

it.live("deadlines fire on time even if the clock is set back", () =>
  Effect.gen(function*() {
    const clock = yield* setBack
    const startedAt = nowOf(clock)
    const deadlines = yield* Effect.provideService(Deadlines.make, Clock.Clock, clock)
    yield* deadlines.wait(50, () => {})
    assert.isBelow(nowOf(clock) - startedAt, 2000)
  }))

it.effect("an invalid timeout is reported with the name of its option", () =>
  Effect.gen(function*() {
    for (const invalid of [Number("5s"), 0, -1]) {
      assert.include(String(yield* Effect.exit(timeoutOf("requestTimeout", invalid))), `requestTimeout is ${invalid}`)
    }
    yield* timeoutOf("requestTimeout", Number.POSITIVE_INFINITY)
  }))
