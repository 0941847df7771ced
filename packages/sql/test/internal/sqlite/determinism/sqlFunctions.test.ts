import { assert, it } from "@effect/vitest"
import { numberOf } from "../../../../src/internal/sqlite/determinism/sqlFunctions.ts"

it("reads a text as a number in linear time", () => {
  const start = performance.now()
  assert.isNaN(numberOf(`${"1".repeat(100_000)}x`))
  assert.isBelow(performance.now() - start, 2000)
  assert.deepStrictEqual([" 1. ", "1.5e1", "-.5", "12", ".", "1.2.3"].map(numberOf), [1, 15, -0.5, 12, NaN, NaN])
})
