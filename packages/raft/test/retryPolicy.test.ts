import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Deadlines from "../src/internal/primitives/deadlines.ts"
import { timeoutOf, RetryPolicy } from "../src/internal/remote/client/retryPolicy.ts"
import { nowOf } from "../src/shared/Monotonic.ts"
import { setBack } from "./SetClock.ts"

it("an attempt has time for its bytes, and twice as much after each silence", () => {
  const attempts = new RetryPolicy()
  assert.strictEqual(attempts.limit(1000, 0), 1500)
  assert.strictEqual(attempts.limit(1000, 640_000), 11_500)
  attempts.failed({ isTimeout: true })
  attempts.failed({})
  assert.strictEqual(attempts.limit(1000, 0), 2000)
  attempts.succeeded()
  assert.strictEqual(attempts.limit(1000, 0), 1500)
  for (let count = 0; count < 100; count++) attempts.failed({ isTimeout: true })
  assert.strictEqual(attempts.limit(1000, 0), 33_000)
})

it("a repeated attempt that would only end in doubt is none", () => {
  const attempts = new RetryPolicy()
  assert.isTrue(attempts.isWorthwhile(10))
  attempts.failed({})
  assert.isFalse(attempts.isWorthwhile(99))
  assert.isTrue(attempts.isWorthwhile(100))
})

it.live("deadlines come in time although somebody sets the clock back", () =>
  Effect.gen(function*() {
    const clock = yield* setBack
    const begin = nowOf(clock)
    const deadlines = yield* Effect.provideService(Deadlines.make, Clock.Clock, clock)
    yield* deadlines.wait(50, () => {})
    assert.isBelow(nowOf(clock) - begin, 2000)
  }))

it.effect("an option that is no time to wait is named", () =>
  Effect.gen(function*() {
    for (const wrong of [Number("5s"), 0, -1]) {
      assert.include(String(yield* Effect.exit(timeoutOf("requestTimeout", wrong))), `requestTimeout is ${wrong}`)
    }
    yield* timeoutOf("requestTimeout", Number.POSITIVE_INFINITY)
  }))
