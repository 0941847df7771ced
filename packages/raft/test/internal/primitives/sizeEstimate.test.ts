import { assert, describe, it } from "@effect/vitest"
import { weightOf } from "../../../src/internal/primitives/sizeEstimate.ts"

const text = "x".repeat(1000)

describe("the size estimate of a reply", () => {
  const cases: ReadonlyArray<readonly [string, unknown, number]> = [
    ["counts the characters of a string", text, 1000],
    ["counts the strings in an array", Array.from({ length: 50 }, () => text), 50_000],
    ["counts the strings in a struct", { name: text, note: text, reason: null }, 2000],
    ["counts bytes", new Uint8Array(5000), 5000],
    ["counts the bytes of a buffer", new ArrayBuffer(5000), 5000],
    ["counts nested values", { rows: new Map([["a", { text }], ["b", { text }]]), tags: new Set([text]) }, 3000],
    ["is accurate for more objects than it samples", Array.from({ length: 20_000 }, () => ({ text })), 20_000_000]
  ]
  for (const [name, value, minimum] of cases) {
    it(`${name}`, () => {
      assert.isAtLeast(weightOf(value), minimum)
      assert.isAtMost(weightOf(value), 1.2 * minimum + 500)
    })
  }

  it("is small for other values, and never throws", () => {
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
