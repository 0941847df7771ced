/** Compares `PendingRequests` with a plain array, for requests that settle in any order. */
import { assert, it } from "@effect/vitest"
import { Exit } from "effect"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import { type Caller, PendingRequests } from "../../../../src/internal/driver/requests/pendingRequests.ts"

it("pending requests are counted, expired and settled correctly in any order", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = new SeededRandom(seed)
    const callers = new PendingRequests<Caller>()
    const settled: Array<Caller> = []
    let open: ReadonlyArray<Caller> = []
    let unstarted: Array<Caller> = []
    for (let now = 1; now <= 300; now++) {
      const caller: Caller = { answer: () => settled.push(caller) }
      unstarted.push(caller)
      open = [...open, caller]
      callers.add(caller)
      if (random.between(0, 4) === 0) {
        callers.startTimeouts(unstarted, now + 100)
        unstarted = []
      }
      // Most requests settle in order, and some stay pending for a long time.
      const completed = open.filter((_, i) => random.between(0, i < 3 ? 40 : 5) === 0 && random.happens())
      open = open.filter((each) => !completed.includes(each))
      const before = settled.length
      for (const each of completed) for (let time = 0; time < 2; time++) callers.settle(each, Exit.void)
      assert.deepStrictEqual(settled.slice(before), completed, "each request settles once")

      const started = open.filter(({ expiresAt }) => expiresAt !== undefined)
      assert.deepStrictEqual([callers.count, callers.isIdle], [open.length, open.length === 0])
      assert.strictEqual(callers.expiry, started[0]?.expiresAt ?? Number.POSITIVE_INFINITY)
      const late = started.filter(({ expiresAt = 0 }) => expiresAt <= now)
      assert.deepStrictEqual(callers.late(now), late)
      for (const each of late) callers.giveUp(each)
      open = open.filter((each) => !late.includes(each))
    }
  }
})
