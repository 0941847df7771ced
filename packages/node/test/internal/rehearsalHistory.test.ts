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

it("keeps the notes on the current state, except those that the longer replay outdates", () => {
  const clean = { problems: [], rollback: { isPossible: true }, restoreMillis: 0, compared: [] }
  const suspect = "This node's snapshot may hold a diverged state."
  const outdated = ["1 call of SQL did not run.", "A snapshot has replaced the entries.", "The log never calls A.B."]
  const skipped = "1,200 calls of SQL did not run."
  const report = merge({ ...clean, unchecked: [...outdated, suspect] }, { ...clean, unchecked: [skipped] })
  assert.deepStrictEqual(report.unchecked, [skipped, suspect])
})
