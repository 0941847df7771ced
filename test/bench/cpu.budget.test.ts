/**
 * Enforces a CPU budget per command. Each feature adds a few microseconds that no review notices. If this test fails,
 * recover the time elsewhere, or raise the limit in the same commit and explain why.
 */
import { assert, it } from "@effect/vitest"
import { join } from "node:path"
import { lines, node } from "./Program.ts"

/** The maximum ratios of `nodes/budget.ts`, by node and number of callers. */
const limits = new Map([
  // Multiples of a fiber that only waits. The ratios depend on the host: they reach 4.7 and 9.5 on a Xeon with 2 GHz,
  // and 6.2 and 20 on a crowded EPYC, also for 0.13.0. The limits are 20% above that.
  ["single 256", 7.4],
  ["single 1", 24],
  // Multiples of `single`, about 20% above the highest measured ratios.
  ["typed 256", 1.5],
  ["typed 1", 1.35],
  ["mixed 256", 1.7],
  ["mixed 1", 1.35]
])

it("a command stays within its CPU budget, also on RaftNode", async () => {
  const program = node(join(import.meta.dirname, "nodes/budget.ts"), [])
  const overBudget = new Set(limits.keys())
  const output: Array<string> = []
  // Other processes can disturb a measurement. A real regression exceeds the same limit in every run.
  for (let run = 0; run < 3 && overBudget.size > 0; run++) {
    for (const line of await lines(program, limits.size, 240_000)) {
      const result: { readonly node: string; readonly callers: number; readonly ratio: number } = JSON.parse(line)
      const name = `${result.node} ${result.callers}`
      if (result.ratio <= (limits.get(name) ?? 0)) overBudget.delete(name)
      output.push(line)
    }
  }
  assert.deepStrictEqual([...overBudget], [], output.join("\n"))
})
