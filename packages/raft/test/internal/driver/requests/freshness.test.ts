import { assert, it } from "@effect/vitest"
import { FreshnessHistory } from "../../../../src/internal/driver/requests/freshness.ts"

it("a state is as old as the last moment at which its entries were all that was committed", () => {
  const history = new FreshnessHistory()
  for (const [index, at] of [[5, 0], [5, 1000], [9, 2000], [9, 3000]] as const) history.record({ index, at })
  assert.deepStrictEqual([4, 5, 8, 9].map((index) => history.ageOf(index, 3500)), [Infinity, 2500, 2500, 500])
})

it("omitted and forgotten positions never make a state look younger", () => {
  const history = new FreshnessHistory()
  for (let index = 0; index <= 100_000; index++) history.record({ index, at: 10 * index })
  const ages = [100, 99_990, 99_999].map((index) => history.ageOf(index, 1_000_000))
  assert.deepStrictEqual(ages, [Infinity, 100, 100])
})
