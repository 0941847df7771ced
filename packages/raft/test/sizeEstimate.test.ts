import { assert, describe, it } from "@effect/vitest"
import { weightOf } from "../src/internal/primitives/sizeEstimate.ts"

const text = "x".repeat(1000)

describe("the weight of a reply", () => {
  const cases: ReadonlyArray<readonly [string, unknown, number]> = [
    ["counts the letters of a text", text, 1000],
    ["counts the texts in a list", Array.from({ length: 50 }, () => text), 50_000],
    ["counts the texts in a struct", { name: text, note: text, reason: null }, 2000],
    ["counts bytes", new Uint8Array(5000), 5000],
    ["counts the bytes of a buffer", new ArrayBuffer(5000), 5000],
    ["counts what lies deeper", { rows: new Map([["a", { text }], ["b", { text }]]), tags: new Set([text]) }, 3000],
    ["is right for more objects than it looks at", Array.from({ length: 20_000 }, () => ({ text })), 20_000_000]
  ]
  for (const [name, value, least] of cases) {
    it(`${name}`, () => {
      assert.isAtLeast(weightOf(value), least)
      assert.isAtMost(weightOf(value), 1.2 * least + 500)
    })
  }

  it("of anything else is small, and no value is a mistake", () => {
    const ring: Array<unknown> = []
    ring.push(ring, ring)
    const thrower = {
      get total() {
        throw new Error("no")
      }
    }
    const values = [undefined, null, 7, 7n, true, Symbol.iterator, () => text, {}, [], new Date(), ring, thrower]
    for (const value of values) assert.isBelow(weightOf(value), 1_000_000)
    assert.isAtLeast(weightOf([ring, text]), text.length)
  })
})
