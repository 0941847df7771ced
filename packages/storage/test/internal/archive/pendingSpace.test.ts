import { assert, it } from "@effect/vitest"
import { PendingSpace } from "../../../src/internal/archive/pendingSpace.ts"

const hour = 3_600_000

it("expects the deleted bytes for as long as the shortage lasts", () => {
  const pending = new PendingSpace()
  pending.expect(100, -10, 0)
  assert.strictEqual(pending.observe(-10, hour), 100)
})

it("counts a rise of the spare bytes once, however often they waver", () => {
  const pending = new PendingSpace()
  pending.expect(100, -10, 0)
  assert.deepStrictEqual([20, -10, 20, -50, 90].map((spare) => pending.observe(spare, 0)), [70, 70, 70, 70, 0])
})

it("expects nothing after a minute without a shortage", () => {
  const pending = new PendingSpace()
  pending.expect(100, -10, 0)
  assert.deepStrictEqual([60_000, 60_001].map((now) => pending.observe(0, now)), [90, 0])
})
