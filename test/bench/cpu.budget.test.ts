/**
 * Enforces a CPU budget per command. Each feature adds a few microseconds that no review notices. If this test fails,
 * recover the time elsewhere, or raise the limit in the same commit and explain why.
 */
import { assert, it } from "@effect/vitest"
import { join } from "node:path"
import { lines, node } from "./Program.ts"

/**
 * The maximum cost as a multiple of a fiber that only waits, by number of callers. The limits are 10% above the cost on
 * an idle machine, which covers the noise of interleaved measurements.
 */
const limits = new Map([[256, 4], [1, 9]])

it("a command stays within its CPU budget", async () => {
  const program = node(join(import.meta.dirname, "nodes/budget.ts"), [])
  let overBudget: ReadonlyArray<unknown> = ["nothing was measured"]
  // Other processes can disturb one run. A real regression shows in every run.
  for (let run = 0; run < 3 && overBudget.length > 0; run++) {
    const results = (await lines(program, limits.size, 240_000)).map((line) => JSON.parse(line))
    overBudget = results.filter(({ callers, ratio }) => !(ratio <= (limits.get(callers) ?? 0)))
  }
  assert.deepStrictEqual(overBudget, [], "as a multiple of a fiber that only waits")
})
