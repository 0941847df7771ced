import { assert, describe, it } from "@effect/vitest"
import { NextDue } from "../../../../src/internal/commands/apply/nextDue.ts"

/** A state with a change due at 9000. Computing that takes `cost` milliseconds. */
const make = (cost: number) => {
  let [time, computations] = [0, 0]
  const change = new NextDue({ now: () => time })
  const computeDue = () => {
    time += cost
    computations++
    return 9000
  }
  return {
    /** The due time that the node gets after a command at this time. */
    at: (now: number) => {
      time = Math.max(time, now)
      return change.after(now, undefined, computeDue)
    },
    computations: () => computations
  }
}

describe("the next due time of a state", () => {
  it("is recomputed after each command if that takes no time", () => {
    const { at, computations } = make(0)
    assert.deepStrictEqual([0, 0, 1, 2].map(at), [9000, 9000, 9000, 9000])
    assert.strictEqual(computations(), 4)
  })

  it("is recomputed only after ten times its cost has elapsed, and soon after the last command", () => {
    const { at, computations } = make(2)
    assert.strictEqual(at(0), 9000)
    assert.deepStrictEqual([3, 12, 21].map(at), [22, 22, 22])
    assert.strictEqual(computations(), 1)
    assert.strictEqual(at(22), 9000)
    assert.strictEqual(computations(), 2)
  })

  it("is recomputed at most 50 ms after a command", () => {
    const { at, computations } = make(20)
    at(0)
    assert.strictEqual(at(30), 70)
    at(70)
    assert.strictEqual(computations(), 2)
  })

  it("is delayed by a second if the change is still due after it was applied, and unchanged otherwise", () => {
    const change = new NextDue({ now: () => 0 })
    const wake = { deadline: 400, millis: 0 }
    assert.strictEqual(change.after(500, wake, () => 700), 700)
    assert.strictEqual(change.after(500, wake, () => 400), 1500)
    assert.strictEqual(change.after(500, undefined, () => 400), 400)
  })

  it("is not delayed if the call has moved the deadline to the present", () => {
    assert.strictEqual(new NextDue({ now: () => 0 }).after(500, { deadline: 490, millis: 0 }, () => 500), 500)
  })

  it.each([[0, 10], [40, 40], [9000, 1000]])("follows an advancing call of %d ms after %d ms", (millis, pause) => {
    const change = new NextDue({ now: () => 7000 })
    assert.strictEqual(change.after(500, { deadline: 300, millis }, () => 400), 400)
    assert.strictEqual(change.pausedUntil, 7000 + pause)
  })

  it("pauses only for a change that is still due after a call", () => {
    const change = new NextDue({ now: () => 7000 })
    change.after(500, undefined, () => 400)
    change.after(500, { deadline: 300, millis: 40 }, () => 501)
    assert.isBelow(change.pausedUntil, 7000)
  })

  it("is that of a healthy service beside a stuck one", () => {
    const change = new NextDue({ now: () => 0 }, [{ nextUsefulCall: Infinity }, { nextUsefulCall: 600 }])
    assert.strictEqual(change.after(500, { deadline: 400, millis: 0 }, () => 400), 600)
  })
})
