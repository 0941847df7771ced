import { assert, describe, it } from "@effect/vitest"
import { CustomDeadlines } from "../../../../src/internal/commands/apply/customDeadlines.ts"

describe("the deadlines of a custom state machine", () => {
  it("cost one extra scan a second during a backlog, and show when it ends", () => {
    const deadlines = new CustomDeadlines()
    let scans = 0
    const wakeAt = (now: number, due: number) =>
      deadlines.woke(now, () => {
        scans++
        return deadlines.deadline = due
      })

    for (let now = 0; now < 3000; now += 10) wakeAt(now, now)
    assert.deepStrictEqual([scans, deadlines.backlogStartAt(3000)], [3, 0])
    wakeAt(3000, 3005)
    assert.isUndefined(deadlines.backlogStartAt(3010))
  })
})
