import { assert, describe, it } from "@effect/vitest"
import { NextDue } from "../src/internal/commands/time/nextDue.ts"

/** A state in which something is due at 9000. To find that out takes so many milliseconds. */
const make = (cost: number) => {
  let [time, looks] = [0, 0]
  const change = new NextDue({ now: () => time })
  const ask = () => {
    time += cost
    looks++
    return 9000
  }
  return {
    /** What the node hears after a command at this time. */
    at: (now: number) => {
      time = Math.max(time, now)
      return change.after(now, false, ask)
    },
    looks: () => looks
  }
}

describe("the next change of a state", () => {
  it("is looked for after each command if that takes no time", () => {
    const { at, looks } = make(0)
    assert.deepStrictEqual([0, 0, 1, 2].map(at), [9000, 9000, 9000, 9000])
    assert.strictEqual(looks(), 4)
  })

  it("is looked for ten times less long than commands go on, and soon after the last one", () => {
    const { at, looks } = make(2)
    assert.strictEqual(at(0), 9000)
    assert.deepStrictEqual([3, 12, 21].map(at), [22, 22, 22])
    assert.strictEqual(looks(), 1)
    assert.strictEqual(at(22), 9000)
    assert.strictEqual(looks(), 2)
  })

  it("is never looked for later than 50 ms after a command", () => {
    const { at, looks } = make(20)
    at(0)
    assert.strictEqual(at(30), 70)
    at(70)
    assert.strictEqual(looks(), 2)
  })

  it("comes a second later if it is still due after it was made, and in time otherwise", () => {
    const change = new NextDue({ now: () => 0 })
    assert.strictEqual(change.after(500, true, () => 700), 700)
    assert.strictEqual(change.after(500, true, () => 400), 1500)
    assert.strictEqual(change.after(500, false, () => 400), 400)
  })
})
