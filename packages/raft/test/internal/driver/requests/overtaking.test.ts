import { assert, it } from "@effect/vitest"
import { damagedError } from "../../../../src/internal/checks/divergence/divergenceAdvice.ts"
import { type Options, Overtaking } from "../../../../src/internal/driver/requests/overtaking.ts"

/** A node that commits one entry per second, and has applied entry 3 after five seconds. */
const make = (status: ReturnType<Options["status"]>) => {
  const fresh = (at: number) => ({ index: at / 1000, at })
  const overtaking = new Overtaking({ now: () => 5000, fresh, applied: () => 3, status: () => status })
  for (const now of [1000, 2000, 3000, 4000]) overtaking.observe(now)
  return overtaking
}

it("the age counts from the part's position or the node's, whichever is earlier", () => {
  const overtaking = make({ reads: "Serve", isBlocked: false })
  assert.deepStrictEqual([overtaking.allows(2, 2999), overtaking.allows(2, 3000)], [false, true])
  assert.deepStrictEqual([overtaking.allows(9, 1999), overtaking.allows(9, 2000)], [false, true])
})

it("no read overtakes on a node that holds reads, rejects them, or is blocked", () => {
  for (const [reads, isBlocked] of [["Hold", false], [damagedError, false], ["Serve", true]] as const) {
    assert.isFalse(make({ reads, isBlocked }).allows(3, Infinity))
  }
})
