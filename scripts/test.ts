/**
 * Runs the static checks and the tests, and ends with the line `N passed, N failed`.
 *
 *     pnpm test                  the static checks and the unit tier
 *     pnpm test --tier search    one tier
 *     pnpm test --tier others    the types of tests, examples and scripts, and the other tiers that CI runs
 *     pnpm test --tier all       everything that CI runs
 *     pnpm test election         the matching files that CI runs; all arguments are passed to Vitest
 *
 * `pnpm verify` adds `--complete`: all seeds, all releases and the release tier. It takes the same arguments, and its
 * default is `--tier all`.
 *
 * With `FAIL_ON_SKIP=1`, a skipped test fails unless `tally.ts` expects it.
 */
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { folders } from "./packaging/packages.ts"
import { type Mode, runCommand } from "./runners/runCommand.ts"
import {
  failUnexpectedSkip,
  isFailure,
  lineOf,
  type Result,
  resultsOf,
  summaryOf,
  withFailure
} from "./runners/tally.ts"
import { projectsOf, reports, runTiers, selectTiers, tiers } from "./runners/tiers.ts"

type Gate = readonly [name: string, command: string, ...args: ReadonlyArray<string>]

const conventions: ReadonlyArray<Gate> = [
  ["format", "dprint", "check"],
  ["lint", "oxlint", "--deny-warnings"],
  ["layers", "node", "scripts/layers.ts"],
  ["tidy", "node", "scripts/tidy.ts"]
]

const packageTypes: Gate = ["types of the packages", "tsc", "-b", ...folders.map((folder) => `packages/${folder}`)]

/** Includes the tests, which take longer to check than the packages. */
const allTypes: Gate = ["types", "tsc", "-b"]

/** The static checks for a value of `--tier`, or for a run without arguments. */
const gatesOf = (choice: string | undefined): ReadonlyArray<Gate> => {
  if (choice === undefined) return [...conventions, packageTypes]
  if (choice === "all") return [...conventions, allTypes]
  return choice === "others" ? [allTypes] : []
}

const isComplete = process.argv[2] === "--complete"

/** The duration of each step, which the run prints at its end. */
const durations: Array<string> = []

const timed = async <A>(name: string, step: () => Promise<A>): Promise<A> => {
  const start = performance.now()
  const result = await step()
  durations.push(`${name} ${((performance.now() - start) / 60_000).toFixed(1)}`)
  return result
}

const runGate = async ([name, command, ...args]: Gate): Promise<Result> => {
  const start = performance.now()
  const hasPassed = await runCommand(command, args, "buffered")
  console.log(`${hasPassed ? "✓" : "✗"} ${name} (${((performance.now() - start) / 1000).toFixed(1)} s)`)
  return { name, outcome: hasPassed ? "passed" : "failed" }
}

/** Runs Vitest in a new process, so that a tier shares no workers with another. */
const runVitest = async (name: string, args: ReadonlyArray<string>, mode: Mode): Promise<ReadonlyArray<Result>> => {
  const report = `${reports}/${name}.json`
  // Delete the previous report, so that it is not read if Vitest crashes.
  rmSync(report, { force: true })
  mkdirSync(reports, { recursive: true })
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${report}`]
  const env = { TEST_TIER: name, TEST_COMPLETE: isComplete ? "1" : undefined }
  const hasPassed = await runCommand("vitest", ["run", ...reporters, ...args], mode, env)
  try {
    const results = resultsOf(JSON.parse(readFileSync(report, "utf8")))
    return hasPassed ? results : withFailure(results, `${name}: an error outside any test`)
  } catch (cause) {
    return withFailure([], `${name}: Vitest wrote no report: ${cause}`)
  }
}

const run = async (args: ReadonlyArray<string>): Promise<ReadonlyArray<Result>> => {
  const [flag, choice, ...rest] = args.length === 0 ? ["--tier", "unit"] : args
  if (flag !== "--tier") {
    const projects = selectTiers("all", isComplete).map(projectsOf)
    return runVitest("filtered", [...projects, ...args], "foreground")
  }
  const chosen = selectTiers(choice, isComplete)
  if (chosen.length === 0) return withFailure([], `--tier must be one of ${tiers.join(", ")}, others or all`)
  const gates = gatesOf(args[1])
  const checks = gates.length === 0 ? [] : await timed("static checks", () => Promise.all(gates.map(runGate)))
  const tests = await runTiers(chosen, (tier, mode) => {
    const label = mode === "background" ? `${tier} (in the background)` : tier
    return timed(label, () => runVitest(tier, [projectsOf(tier), ...rest], mode))
  })
  return [...checks, ...tests.flat()]
}

const given = process.argv.slice(isComplete ? 3 : 2)
const reported = await timed("total", () => run(isComplete && given.length === 0 ? ["--tier", "all"] : given))
const results = process.env["FAIL_ON_SKIP"] === "1" ? reported.map(failUnexpectedSkip) : reported

console.log(`Minutes: ${durations.join(", ")}`)
for (const failure of results.filter(isFailure)) console.log(lineOf(failure))
process.exitCode = results.some(isFailure) ? 1 : 0
console.log(summaryOf(results))
