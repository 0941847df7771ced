/**
 * Runs all checks that a change must pass: formatting, lint, import rules, tidy, types and tests.
 *
 * `pnpm test` runs everything and ends with the line `N passed, N failed`. Any arguments are passed to Vitest, and the
 * other checks are skipped: `pnpm test election`, `UPDATE=1 pnpm test scripts`.
 */
import { spawn, spawnSync } from "node:child_process"
import { mkdirSync, readFileSync, rmSync } from "node:fs"
import { dirname } from "node:path"

const gates: ReadonlyArray<readonly [name: string, command: string, ...args: ReadonlyArray<string>]> = [
  ["format", "dprint", "check"],
  ["lint", "oxlint", "--deny-warnings"],
  ["layers", "node", "scripts/layers.ts"],
  ["tidy", "node", "scripts/tidy.ts"],
  ["types", "tsc", "-b"]
]

/** This test runs alone, because concurrent tests raise the CPU time that it measures by a tenth or more. */
const cpuBudget = "test/bench/budget.system.test.ts"

const results = "node_modules/.cache/vitest.json"

/** The part of Vitest's JSON report that is counted here. */
interface Report {
  readonly numPassedTests: number
  readonly testResults: ReadonlyArray<{
    readonly status: string
    readonly assertionResults: ReadonlyArray<{ readonly status: string }>
  }>
}

interface Tally {
  readonly passed: number
  readonly failed: number
}

const shell = process.platform === "win32"

const succeeds = (command: string, args: ReadonlyArray<string>): boolean => {
  const { error, status } = spawnSync(command, args, { stdio: "inherit", shell })
  if (error !== undefined) console.error(`${command} did not start: ${error.message}`)
  return status === 0
}

/** Runs a check and buffers its output until it exits, because checks run concurrently. */
const runGate = ([name, command, ...args]: (typeof gates)[number]): Promise<boolean> =>
  new Promise((resolve) => {
    const start = performance.now()
    const colors = process.stdout.isTTY ? { FORCE_COLOR: "1" } : {}
    const child = spawn(command, args, { stdio: ["ignore", "pipe", "pipe"], env: { ...process.env, ...colors }, shell })
    const chunks: Array<string> = []
    for (const output of [child.stdout, child.stderr]) {
      output.setEncoding("utf8").on("data", (text: string) => chunks.push(text))
    }
    child.on("error", (error) => chunks.push(`${command} did not start: ${error.message}\n`))
    child.on("close", (code) => {
      process.stdout.write(chunks.join(""))
      console.log(`${code === 0 ? "✓" : "✗"} ${name} (${((performance.now() - start) / 1000).toFixed(1)} s)`)
      resolve(code === 0)
    })
  })

/** Counts passed and failed tests. A file that did not load counts as one failure. */
const tally = (report: Report): Tally => ({
  passed: report.numPassedTests,
  failed: report.testResults.reduce((sum, file) => {
    const failed = file.assertionResults.filter((test) => test.status === "failed").length
    return sum + (failed === 0 && file.status === "failed" ? 1 : failed)
  }, 0)
})

const runTests = (filters: ReadonlyArray<string>): Tally => {
  // Delete the previous report, so that it is not read if Vitest crashes.
  rmSync(results, { force: true })
  mkdirSync(dirname(results), { recursive: true })
  const reporters = ["--reporter=default", "--reporter=json", `--outputFile.json=${results}`]
  const succeeded = succeeds("vitest", ["run", ...reporters, ...filters])
  try {
    const report: Report = JSON.parse(readFileSync(results, "utf8"))
    const { failed, passed } = tally(report)
    // An error outside a test fails the run without failing any test.
    return { passed, failed: succeeded ? failed : Math.max(failed, 1) }
  } catch (cause) {
    console.error(`Vitest wrote no report: ${cause}`)
    return { passed: 0, failed: 1 }
  }
}

const filters = process.argv.slice(2)
const gated = filters.length > 0 ? [] : await Promise.all(gates.map(runGate))
const runs = (filters.length > 0 ? [filters] : [[`--exclude=${cpuBudget}`], [cpuBudget]]).map(runTests)
const passed = runs.reduce((sum, run) => sum + run.passed, gated.filter((ok) => ok).length)
const failed = runs.reduce((sum, run) => sum + run.failed, gated.filter((ok) => !ok).length)

process.exitCode = failed === 0 ? 0 : 1
console.log(`${passed} passed, ${failed} failed`)
