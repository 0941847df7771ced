import { assert, describe, it } from "@effect/vitest"
import { CustomDeadlines } from "../../../../src/internal/commands/apply/customDeadlines.ts"

describe("the backlog of a custom state machine", () => {
  it("lasts while something is due, and ends with each run of a recurring job", () => {
    const deadlines = new CustomDeadlines()
    for (const start of [0, 2000]) {
      for (let now = start; now < start + 80; now += 10) deadlines.record(now, now)
      assert.strictEqual(deadlines.backlogStartAt(), start)
      deadlines.record(start + 80, start + 2000)
      assert.isUndefined(deadlines.backlogStartAt())
    }
  })
})
