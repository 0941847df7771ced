/** Runs rounds of test files in a copy of the project, with one removal per round. */
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { outerEnvironment } from "../mutation/evidence.ts"
import { runNode } from "../runners/runNode.ts"

/** One run of a test file, with one removal or none. */
export interface Round {
  readonly test: string
  readonly removed?: number | undefined
  /** The positions of the tests to run. Default: all. */
  readonly only?: ReadonlyArray<number>
}

export interface Plan {
  readonly rounds: ReadonlyArray<Round>
  /** The file for the results. */
  readonly results: string
}

/** `repeat.ts` writes one result when a round or a test starts, and one when a round ends. */
export type Result = { readonly index: number } | Ended & { readonly index: number }

export interface Ended {
  readonly passed: ReadonlyArray<Case>
  readonly failure?: "error" | "timeout" | undefined
}

/** One test of a file. */
export interface Case {
  /** The number of the file's tests that start before it. */
  readonly position: number
  readonly seconds: number
  /** The switches that the test reached. */
  readonly reached: ReadonlyArray<number>
}

/** The time allowed for Vitest to start the first round, in seconds. */
const startupSeconds = 120

const lastIndex = (results: ReadonlyArray<Result>): number => results.at(-1)?.index ?? -1

/**
 * Runs the rounds in the project copy at `root`, several per process. A test that exceeds `seconds` or exits the
 * process fails its round. If the process is lost, a new one runs the remaining rounds.
 */
export const run = async (
  root: string,
  rounds: ReadonlyArray<Round>,
  seconds: number
): Promise<ReadonlyArray<Ended>> => {
  const folder = mkdtempSync(join(root, "rounds-"))
  const plan: Plan = { rounds, results: join(folder, "results") }
  const path = join(folder, "plan")
  writeFileSync(path, JSON.stringify(plan))
  writeFileSync(plan.results, "")
  const script = "scripts/mutants/repeat.test.ts"
  const limit = `--testTimeout=${seconds * 1000}`
  const args = [join(root, "node_modules/vitest/vitest.mjs"), "run", script, limit, "--maxWorkers=1"]
  const env = { ...outerEnvironment(), REPEAT: path }
  const startBy = performance.now() + startupSeconds * 1000
  // Until the first result, the passing of the startup time counts as progress.
  const progress = () => statSync(plan.results).size || Math.min(performance.now(), startBy)
  const end = await runNode(args, { cwd: root, env, stdio: "ignore" }, (seconds + 2) * 1000, progress)
  const results = readFileSync(plan.results, "utf8").split("\n").filter((line) => line !== "")
    .map((line): Result => JSON.parse(line))
  rmSync(folder, { recursive: true })
  const ended = results.filter((result) => "passed" in result)
  const next = lastIndex(results) + 1
  if (next === 0) throw new Error(`${rounds[0]?.test} did not start`)
  if (ended.length < next) ended.push({ index: next - 1, passed: [], failure: end === "timeout" ? end : "error" })
  if (next === rounds.length) return ended
  // The new process skips the remaining rounds of the removals that have failed.
  const killed = new Set(
    ended.flatMap(({ failure, index }) => failure === undefined ? [] : rounds[index]?.removed ?? [])
  )
  const rest = rounds.slice(next).map((round) => killed.has(round.removed ?? -1) ? { ...round, only: [] } : round)
  return [...ended, ...await run(root, rest, seconds)]
}
