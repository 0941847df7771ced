/**
 * Runs the model checker: explores the state space of small clusters up to a bound.
 *
 *     pnpm model                              every configuration, 100,000 states each
 *     pnpm model --states 1000000 election    one configuration, with a higher bound
 *     pnpm model --json results/model.json    also writes the results to a file
 *     pnpm model --list                       lists the configurations
 *
 * On a violation, prints a counterexample as a script and exits with 1. A million states need several gigabytes:
 * `NODE_OPTIONS=--max-old-space-size=8192`.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname } from "node:path"
import { parseArgs } from "node:util"
import * as ModelCheck from "../test/model/ModelCheck.ts"
import * as ModelConfigurations from "../test/model/ModelConfigurations.ts"
import * as MeasuredCommit from "./pages/measuredCommit.ts"

/** The recorded result of one configuration. */
interface Line extends Omit<ModelCheck.Report, "counterexample"> {
  readonly seconds: number
  readonly statesPerSecond: number
  readonly violation: string | undefined
}

const options = {
  states: { type: "string", default: "100000" },
  json: { type: "string" },
  list: { type: "boolean", default: false }
} as const

const print = (name: string, ...cells: ReadonlyArray<string | number>): void =>
  console.log(name.padEnd(22), ...cells.map((cell) => cell.toLocaleString("en").padStart(11)))

const chosen = (names: ReadonlyArray<string>): ReadonlyArray<ModelCheck.Configuration> => {
  const { all } = ModelConfigurations
  const unknown = names.find((name) => !all.some((each) => each.name === name))
  if (unknown !== undefined) throw new Error(`unknown configuration ${unknown}: see --list`)
  return names.length === 0 ? all : all.filter(({ name }) => names.includes(name))
}

const explore = (configuration: ModelCheck.Configuration, states: number): Line => {
  const start = performance.now()
  const { counterexample, ...report } = ModelCheck.check(configuration, {
    states,
    observe: (progress) => {
      if (process.stdout.isTTY) {
        process.stdout.write(`${configuration.name} ${progress.states} at depth ${progress.depth}\r`)
      }
    }
  })
  const seconds = (performance.now() - start) / 1000
  const statesPerSecond = Math.round(report.states / seconds)
  const end = counterexample !== undefined ? "BROKEN" : report.isExhausted ? "exhausted" : "bounded"
  print(
    report.name,
    report.states,
    report.steps,
    report.depth,
    report.recoveries,
    report.earlyCommits,
    statesPerSecond,
    end
  )
  if (counterexample !== undefined) console.log(`\n${counterexample.script}`)
  return { ...report, seconds, statesPerSecond, violation: counterexample?.sentence }
}

const main = (): number => {
  const { positionals, values: { json, list, states } } = parseArgs({ options, allowPositionals: true })
  const bound = Number(states)
  if (!Number.isSafeInteger(bound) || bound < 1) throw new Error(`--states must be a positive integer, got "${states}"`)
  if (list) {
    for (const { about, name } of ModelConfigurations.all) console.log(name.padEnd(22), about)
    return 0
  }
  print("configuration", "states", "steps", "depth", "recoveries", "on notices", "states/s", "")
  const lines = chosen(positionals).map((configuration) => explore(configuration, bound))
  const total = (of: (line: Line) => number) => lines.reduce((sum, line) => sum + of(line), 0)
  print("all", total(({ states }) => states), total(({ steps }) => steps), "", total(({ recoveries }) => recoveries))
  if (json !== undefined) {
    mkdirSync(dirname(json), { recursive: true })
    const figures = { commits: [MeasuredCommit.current()], bound, configurations: lines }
    writeFileSync(json, `${JSON.stringify(figures, undefined, 2)}\n`)
  }
  return lines.some(({ violation }) => violation !== undefined) ? 1 : 0
}

process.exitCode = main()
