import { assert, it } from "@effect/vitest"
import { Backoff } from "../../src/shared/Backoff.ts"

it("the delay grows with consecutive failures, and resets after a success or a quiet period", () => {
  const backoff = new Backoff({ first: 100, longest: 500 })
  let now = 0
  const fail = () => {
    const millis = backoff.failed(now)
    now += millis
    return millis
  }
  assert.deepStrictEqual([1, 2, 3, 4, 5].map(fail), [100, 200, 400, 500, 500])
  now += 499
  assert.strictEqual(fail(), 500)
  now += 500
  assert.deepStrictEqual([1, 2].map(fail), [100, 200])
  backoff.succeeded()
  assert.strictEqual(backoff.millis, 100)
})
