/** Compares the list of callers that wait with a plain one, for answers in any order. */
import { assert, it } from "@effect/vitest"
import { Exit } from "effect"
import { type Caller, PendingRequests } from "../src/internal/driver/requests/pendingRequests.ts"
import { Chance } from "./Chance.ts"

it("callers that wait are counted, expire and get their answers in whatever order they are answered", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const chance = new Chance(seed)
    const callers = new PendingRequests<Caller>()
    const told: Array<Caller> = []
    let open: ReadonlyArray<Caller> = []
    let coming: Array<Caller> = []
    for (let now = 1; now <= 300; now++) {
      const caller: Caller = { answer: () => told.push(caller) }
      coming.push(caller)
      open = [...open, caller]
      callers.add(caller)
      if (chance.between(0, 4) === 0) {
        callers.startTimeouts(coming, now + 100)
        coming = []
      }
      // Most are answered in the order of their requests, and some stay for long.
      const gone = open.filter((_, place) => chance.between(0, place < 3 ? 40 : 5) === 0 && chance.happens())
      open = open.filter((each) => !gone.includes(each))
      const before = told.length
      for (const each of gone) for (let time = 0; time < 2; time++) callers.settle(each, Exit.void)
      assert.deepStrictEqual(told.slice(before), gone, "once each")

      const begun = open.filter(({ expiresAt }) => expiresAt !== undefined)
      assert.deepStrictEqual([callers.count, callers.isIdle], [open.length, open.length === 0])
      assert.strictEqual(callers.expiry, begun[0]?.expiresAt ?? Number.POSITIVE_INFINITY)
      const late = begun.filter(({ expiresAt = 0 }) => expiresAt <= now)
      assert.deepStrictEqual(callers.late(now), late)
      for (const each of late) callers.giveUp(each)
      open = open.filter((each) => !late.includes(each))
    }
  }
})
