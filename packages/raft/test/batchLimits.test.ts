import { assert, it } from "@effect/vitest"
import { fitting, hasCapacity } from "../src/internal/primitives/batchLimits.ts"

it("the first items that fit go together, and at least one", () => {
  const size = (item: number) => item
  const of = (items: ReadonlyArray<number>) => fitting(items, { count: 3, bytes: 10 }, size)
  assert.deepStrictEqual(of([]), [])
  assert.deepStrictEqual(of([50, 1]), [50])
  assert.deepStrictEqual(of([5, 5, 1]), [5, 5])
  assert.deepStrictEqual(of([1, 1, 1, 1]), [1, 1, 1])
  // Empty ones take nothing from a large one.
  assert.deepStrictEqual(of([0, 50, 0]), [0, 50])
})

it("there is always room for one", () => {
  assert.isTrue(hasCapacity({ count: 1, bytes: 10 }, 0, 0, 50))
  assert.isFalse(hasCapacity({ count: 1, bytes: 10 }, 1, 0, 0))
  assert.isFalse(hasCapacity({ count: 9, bytes: 10 }, 1, 1, 10))
})
