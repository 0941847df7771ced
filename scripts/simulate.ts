/**
 * Runs the deterministic simulation of whole nodes over a range of seeds, and counts the faults and checks.
 *
 *     pnpm simulate                                     100 seeds
 *     pnpm simulate --seeds 5000 --from 1
 *     pnpm simulate --json docs/internals/scoreboard/simulate.json
 *     pnpm simulate --plan plan.txt                     runs a custom plan and prints its trace
 *     pnpm simulate --show 17                           prints the plan and trace of one seed
 *
 * A failing seed is shrunk and printed as a plan, and the exit code is 1. If the linearizability checker reaches no
 * verdict, the run counts as undecided instead of failed, and its seed is printed.
 */
import { readFileSync, writeFileSync } from "node:fs"
import { parseArgs } from "node:util"
import * as Plan from "../test/wholenode/Plan.ts"
import { isViolation, type Report, run } from "../test/wholenode/Run.ts"
import { shrink } from "../test/wholenode/Shrink.ts"
import * as MeasuredCommit from "./pages/measuredCommit.ts"

interface Seeds {
  readonly from: number
  readonly seeds: number
}

const add = (sums: Record<string, number>, counts: Readonly<Record<string, number>>): void => {
  for (const [name, count] of Object.entries(counts)) sums[name] = (sums[name] ?? 0) + count
}

/** Runs consecutive seeds and sums their counters. Calls `onProblem` for each failed or undecided run. */
export const tally = (
  { from, seeds }: Seeds,
  runSeed: (seed: number) => Report,
  onProblem: (seed: number, report: Report) => void
) => {
  const faults: Record<string, number> = {}
  const sums: Record<string, number> = { steps: 0, "virtual seconds": 0, operations: 0 }
  let failed = 0
  let undecided = 0
  for (let seed = from; seed < from + seeds; seed++) {
    const report = runSeed(seed)
    const { failed: rejected, ok, unknown } = report.operations
    add(faults, report.faults)
    add(sums, { steps: report.steps, "virtual seconds": report.duration / 1000, operations: ok + rejected + unknown })
    add(sums, { succeeded: ok, rejected, unknown, ...report.checked })
    if (report.verdict === "good") continue
    if (isViolation(report)) failed++
    else undecided++
    onProblem(seed, report)
  }
  sums["virtual seconds"] = Math.round(sums["virtual seconds"] ?? 0)
  const command = `pnpm simulate --seeds ${seeds} --from ${from}`
  const sorted = Object.fromEntries(Object.entries(faults).sort(([, left], [, right]) => right - left))
  return { command, seeds, failed, undecided, ...sums, faults: sorted }
}

/** Runs a plan and prints its trace. Returns whether it failed. */
const show = (plan: Plan.Plan): boolean => {
  const report = run(plan)
  console.log(report.trace.join("\n"))
  console.log(`\n${Plan.print(plan)}\n\n${report.verdict} ${report.why}`)
  console.log({
    steps: report.steps,
    operations: report.operations,
    checked: report.checked,
    fingerprint: report.fingerprint
  })
  return isViolation(report)
}

const main = (): void => {
  const { values } = parseArgs({
    options: {
      seeds: { type: "string", default: "100" },
      from: { type: "string", default: "1" },
      json: { type: "string" },
      plan: { type: "string" },
      show: { type: "string" },
      shrink: { type: "string", default: "150" }
    }
  })
  const integer = (name: "seeds" | "from" | "shrink"): number => {
    const value = Number(values[name])
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new Error(`--${name} must be a non-negative integer, got ${values[name]}`)
    }
    return value
  }
  /** Prints the failure and its shrunk plan. */
  const onProblem = (seed: number, report: Report): void => {
    if (!isViolation(report)) return console.log(`? seed ${seed}: ${report.verdict}, because ${report.why}`)
    console.log(`✗ seed ${seed}: ${report.verdict}\n${report.why}`)
    const smallest = shrink(report, integer("shrink"))
    console.log(`\nshrunk plan:\n\n${Plan.print(smallest.plan)}\n\n${smallest.why}\n`)
  }
  const many = (): boolean => {
    const figures = tally({ from: integer("from"), seeds: integer("seeds") }, (seed) => run(Plan.draw(seed)), onProblem)
    console.log(figures)
    if (values.json !== undefined) {
      writeFileSync(values.json, `${JSON.stringify({ commits: [MeasuredCommit.current()], ...figures }, null, 2)}\n`)
    }
    return figures.failed > 0
  }
  const hasFailed = values.plan !== undefined
    ? show(Plan.parse(readFileSync(values.plan, "utf8")))
    : values.show !== undefined
    ? show(Plan.draw(Number(values.show)))
    : many()
  process.exitCode = hasFailed ? 1 : 0
}

if (import.meta.main) main()
