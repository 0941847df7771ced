import { assert, it } from "@effect/vitest"
import { merge } from "../../src/internal/rehearsalHistory.ts"

it("counts a handler that only the replay from the current snapshot reaches", () => {
  const clean = { problems: [], rollback: { isPossible: true }, restoreMillis: 0 }
  const [due, order] = [{ handler: "Shop.onDue", calls: 2 }, { handler: "Shop.Order", calls: 9 }]
  const unchecked = ["The log never calls Shop.Sum."]
  const report = merge(
    { ...clean, compared: [{ ...order, calls: 3 }, due], unchecked },
    { ...clean, compared: [order], unchecked: [...unchecked, "The log never calls Shop.onDue."] }
  )
  assert.deepStrictEqual(report, { ...clean, compared: [order, due], unchecked })
})
