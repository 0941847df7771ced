import { assert, it } from "@effect/vitest"
import { fitting, hasCapacity } from "../../../src/internal/primitives/batchLimits.ts"

it("a batch is the longest prefix that fits, and has at least one item", () => {
  const size = (item: number) => item
  const of = (items: ReadonlyArray<number>) => fitting(items, { count: 3, bytes: 10 }, size)
  assert.deepStrictEqual(of([]), [])
  assert.deepStrictEqual(of([50, 1]), [50])
  assert.deepStrictEqual(of([5, 5, 1]), [5, 5])
  assert.deepStrictEqual(of([1, 1, 1, 1]), [1, 1, 1])
  // Empty items before an oversized one do not exclude it.
  assert.deepStrictEqual(of([0, 50, 0]), [0, 50])
})

it("an empty batch always has capacity for one item", () => {
  assert.isTrue(hasCapacity({ count: 1, bytes: 10 }, 0, 0, 50))
  assert.isFalse(hasCapacity({ count: 1, bytes: 10 }, 1, 0, 0))
  assert.isFalse(hasCapacity({ count: 9, bytes: 10 }, 1, 1, 10))
})
