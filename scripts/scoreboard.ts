/**
 * Generates `docs/evidence.md`, the summary of test results, from the figures in `docs/internals/scoreboard`.
 *
 *     pnpm scoreboard              regenerates the page from the recorded figures
 *     pnpm scoreboard --measure    first runs the tests that report counters, and counts the golden scripts
 *
 * Each file of figures is written by one command, which also records the commit:
 *
 *     tests.json       `task.meta.counts` of the tests          pnpm scoreboard --measure
 *     mutants.json     the results of mutants                  pnpm mutate
 *     model.json       { bound, configurations }                pnpm model --json FILE
 *     simulate.json    { command, seeds, operations, faults }   pnpm simulate --json FILE
 *     torture.json     { hours, failures, runs, counts }        pnpm torture --json FILE
 *     routine.json     a table for each database size           pnpm torture --only routine --json FILE
 *     kubernetes.json  { passed, failed }                       pnpm torture --only kubernetes --json FILE
 *
 * After a failed torture run, add a `cause` to its entry in `failures`.
 */
import { spawnSync } from "node:child_process"
import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, relative, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { add, type Counts } from "../test/fixtures/TestCounts.ts"
import * as Findings from "./mutation/findings.ts"
import * as MeasuredCommit from "./pages/measuredCommit.ts"
import { testScope } from "./pages/testScope.ts"
import type * as Torture from "./torture.ts"

const root = fileURLToPath(new URL("../", import.meta.url))
const figuresFolder = join(root, "docs/internals/scoreboard")

interface Tests extends MeasuredCommit.Measured {
  readonly command: string
  /** The number of golden scripts by folder. */
  readonly scripts: Counts
  /** The summed counters of each test file. */
  readonly files: Readonly<Record<string, Counts>>
}

/** The model checker's search of one configuration. */
interface Search {
  readonly name: string
  readonly states: number
  readonly depth: number
  readonly isExhausted: boolean
}

interface Model extends MeasuredCommit.Measured {
  /** The maximum number of states for each configuration. */
  readonly bound: number
  readonly configurations: ReadonlyArray<Search>
}

interface Simulated extends MeasuredCommit.Measured {
  readonly command: string
  readonly seeds: number
  readonly operations: number
  readonly failed: number
  readonly undecided: number
  readonly faults: Counts
}

export interface RoutineRun extends MeasuredCommit.Measured {
  readonly seed: number
  readonly rate: number
  readonly cores: number
  /** Lines of Markdown. */
  readonly table: ReadonlyArray<string>
}

/** The names of the events of `test/kubernetes/events.ts`, by their result. */
export interface KubernetesRun extends MeasuredCommit.Measured {
  readonly passed: ReadonlyArray<string>
  readonly failed: ReadonlyArray<string>
}

export interface Figures {
  readonly kubernetes?: KubernetesRun | undefined
  /** By the size of the database in megabytes. */
  readonly routine?: Readonly<Record<string, RoutineRun>> | undefined
  readonly tests: Tests | undefined
  readonly mutants: Findings.Findings | undefined
  readonly model: Model | undefined
  readonly simulate: Simulated | undefined
  readonly torture: Torture.Recorded | undefined
}

const load = <A>(folder: string, name: string): A | undefined => {
  const path = join(folder, `${name}.json`)
  return existsSync(path) ? JSON.parse(readFileSync(path, "utf8")) : undefined
}

export const figuresIn = (folder: string): Figures => ({
  tests: load(folder, "tests"),
  mutants: load(folder, "mutants"),
  model: load(folder, "model"),
  simulate: load(folder, "simulate"),
  kubernetes: load(folder, "kubernetes"),
  routine: load(folder, "routine"),
  torture: load(folder, "torture")
})

/** The commits on which the figures of each file were measured. */
export const commitsOf = ({ kubernetes, model, mutants, simulate, tests, torture }: Figures) => ({
  tests: tests?.commits ?? [],
  mutants: mutants?.mutants.map(({ commit }) => commit) ?? [],
  model: model?.commits ?? [],
  simulate: simulate?.commits ?? [],
  torture: torture?.commits ?? [],
  ...kubernetes && { kubernetes: kubernetes.commits }
})

// ---- page generation ----

const format = (value: number): string => value.toLocaleString("en-US", { maximumFractionDigits: 1 })

const total = (counts: Counts): number => Object.values(counts).reduce((sum, count) => sum + count, 0)

const list = (counts: Counts): string =>
  Object.entries(counts).map(([what, count]) => `${what} (${format(count)})`).join(", ")

const row = (cells: ReadonlyArray<string>): string => `| ${cells.join(" | ")} |`

const table = (head: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): string =>
  [row(head), row(head.map(() => "---")), ...rows.map(row)].join("\n")

/** The sum of one counter over all tests. */
const counted = ({ files }: Tests, what: string): string =>
  format(Object.values(files).reduce((sum, counts) => sum + (counts[what] ?? 0), 0))

const missing = "not measured"

const ofMutants = (mutants: Findings.Findings): string => {
  const killed = mutants.mutants.filter((each) => Findings.killedBy(each).length > 0).length
  return `${killed} of ${mutants.mutants.length} killed: [details](./internals/mutants.md)`
}

const ofModel = ({ configurations }: Model): string => {
  const states = configurations.reduce((sum, { states }) => sum + states, 0)
  const exhaustive = configurations.filter(({ isExhausted }) => isExhausted).length
  return `${format(states)} states; ${exhaustive} of ${configurations.length} searches were exhaustive`
}

const ofSimulation = ({ failed, faults, operations, seeds, undecided }: Simulated): string =>
  `${format(seeds)} clusters, ${format(operations)} operations, ${format(total(faults))} faults; ${
    format(failed)
  } failed${undecided === 0 ? "" : `, ${format(undecided)} undecided`}`

const ofTorture = ({ failed, hours, runs }: Torture.Tally): string =>
  `${format(total(runs))} runs in ${format(hours)} hours; ${format(failed)} failed`

const ofKubernetes = ({ failed, passed }: KubernetesRun): string =>
  `${passed.length} of ${passed.length + failed.length} events passed`

/** The summary table: each method, its extent, its commits, and the command to repeat it. */
const summary = (figures: Figures): string => {
  const { kubernetes, model, mutants, simulate, tests, torture } = figures
  const commits = commitsOf(figures)
  return table(
    ["method", "result", "commit", "command"],
    [[
      "**Mutation testing**: one rule is removed from the code, and a test must fail",
      mutants === undefined ? missing : ofMutants(mutants),
      MeasuredCommit.range(commits.mutants),
      "`pnpm mutate`"
    ], [
      "**Model checking**: a search through the orders of events in a small cluster",
      model === undefined ? missing : ofModel(model),
      MeasuredCommit.range(commits.model),
      "`pnpm model`"
    ], [
      "**Deterministic simulation**: whole nodes and their storage under injected faults; histories must be linearizable",
      simulate === undefined ? missing : ofSimulation(simulate),
      MeasuredCommit.range(commits.simulate),
      `\`${simulate?.command ?? "pnpm simulate"}\``
    ], [
      "**Disk fault injection**: a power loss after each disk call, and an error in each",
      tests === undefined
        ? missing
        : `${counted(tests, "crash states")} crash states, ${counted(tests, "failed calls")} failed calls`,
      MeasuredCommit.range(commits.tests),
      "`pnpm test packages/storage`"
    ], [
      "**Random walks**: the engine under random inputs, with all invariants checked",
      tests === undefined ? missing : `${counted(tests, "steps")} steps of ${counted(tests, "walks")} clusters`,
      MeasuredCommit.range(commits.tests),
      "`SEED=1 pnpm test walk`"
    ], [
      "**Golden scripts**: a scenario for one rule, or for one bug found in another implementation",
      tests === undefined ? missing : `${total(tests.scripts)}: [the list](../packages/raft/test/scripts/README.md)`,
      MeasuredCommit.range(commits.tests),
      "`pnpm test scripts`"
    ], [
      "**Torture**: randomized tests with new seeds, and real processes that are killed, paused, partitioned and corrupted",
      torture === undefined ? missing : ofTorture(torture),
      MeasuredCommit.range(commits.torture),
      "`pnpm torture`"
    ], [
      "**Kubernetes**: [the template](#the-kubernetes-template) on a real control plane, through drains, rollouts and a restore",
      kubernetes === undefined ? "no run is recorded" : ofKubernetes(kubernetes),
      MeasuredCommit.range(commits.kubernetes ?? []),
      "`pnpm torture --only kubernetes`"
    ]]
  )
}

const aboutFailures = ({ kubernetes, simulate, torture }: Figures): ReadonlyArray<string> => {
  const items = (torture?.failures ?? []).map(({ cause = "The cause is not known.", commit, seed, suite, test }) =>
    `- **Torture suite \`${suite}\`, ${test}**, with seed ${seed} on ${MeasuredCommit.range([commit])}. ${cause}`
  )
  if (simulate !== undefined && simulate.failed > 0) {
    items.push(
      `- **Deterministic simulation**: ${simulate.failed} failed. \`${simulate.command}\` prints each failure.`
    )
  }
  for (const event of kubernetes?.failed ?? []) {
    items.push(`- **Kubernetes**: \`pnpm torture --only kubernetes --events ${event}\` failed.`)
  }
  return items.length === 0 ? [] : ["## Failures", items.join("\n")]
}

const aboutModel = (model: Model | undefined): ReadonlyArray<string> => {
  if (model === undefined) return []
  const searches = (isExhausted: boolean) => model.configurations.filter((each) => each.isExhausted === isExhausted)
  return [
    "## Model checking",
    `\`pnpm model --states ${model.bound}\` on ${MeasuredCommit.range(model.commits)}. Each search has a `
    + "[configuration](../test/model/configurations) that bounds its nodes and events. "
    + "The depth is the number of events on the path to the deepest state.",
    "### Exhaustive searches",
    "These searches visited every state that their configuration allows.",
    table(
      ["configuration", "states", "depth"],
      searches(true).map(({ depth, name, states }) => [`\`${name}\``, format(states), format(depth)])
    ),
    "### Incomplete searches",
    `These searches stopped at the limit of ${format(model.bound)} states, and say nothing about the remaining states.`,
    table(["configuration", "depth"], searches(false).map(({ depth, name }) => [`\`${name}\``, format(depth)]))
  ]
}

const aboutRoutine = (runs: Figures["routine"]): ReadonlyArray<string> =>
  runs === undefined ? [] : [
    "## Routine operations",
    "Three processes with default settings serve Kysely, a typed service, locks and jobs, with 2 ms round trips. A "
    + "balancer probes readiness with a 1 s timeout, drains a member before it stops, and retries nothing. At most 32 requests are in "
    + "flight. After each event, every member is checked for lost and doubled writes. Jobs are checked at the end, and their handlers are idempotent.",
    [
      "- `before` and part of `upgrade` measure the last release before the named commit.",
      "- `node` upgrades Node 24 to 26.",
      "- `rebundle` deploys a build that changes only the source text of the handlers.",
      "- `kill` drains the leader, and then kills it."
    ].join("\n"),
    "A warning fails no run, because some are expected, such as that of a removed member. "
    + "The duration is that of the operation, but a row also counts the requests until its background work has ended. "
    + "Memory is the highest anonymous PSS of one member's processes, which excludes mapped files. It is sampled twice per second, with "
    + "`--max-old-space-size=256 --max-semi-space-size=4` in place of a container's limit.",
    ...Object.entries(runs).flatMap(([megabytes, run]) => [
      `### ${format(Number(megabytes))} MB`,
      `\`pnpm torture --only routine --megabytes ${megabytes} --seed ${run.seed} --rate ${run.rate}\` on `
      + `${MeasuredCommit.range(run.commits)}. The members, the CLI and the load share ${run.cores} cores.`,
      run.table.join("\n")
    ])
  ]

const aboutTorture = (torture: Torture.Recorded | undefined): ReadonlyArray<string> =>
  torture === undefined ? [] : [
    "## Torture",
    `\`pnpm torture\` on ${MeasuredCommit.range(torture.commits)} ran these suites, with the number of runs in `
    + `parentheses: ${list(torture.runs)}.`
  ]

export const page = (figures: Figures): string =>
  `${
    [
      "<!-- Generated by scripts/scoreboard.ts from docs/internals/scoreboard. Do not edit. -->",
      "# Evidence",
      "The results of recorded test runs. Each describes the commit on which it was recorded, not later code. "
      + "A release repeats only some of these runs, so a result may be several releases old. A `+` marks "
      + "changes on top of that commit, and a range marks figures that were collected over several commits.",
      summary(figures),
      "The engine checks its [invariants](./internals/invariants.md) after every step, in tests and in production.",
      "No test proves the absence of bugs. The model checker covers only small clusters and short histories. Simulations, "
      + "walks and torture runs take random samples, so none of them is exhaustive. The mutants are a chosen list of rules.",
      "The raw counters are in `docs/internals/scoreboard`. The git history of that folder has earlier recordings and "
      + "their failures, which this page does not count.",
      ...aboutFailures(figures),
      ...aboutRoutine(figures.routine),
      ...aboutModel(figures.model),
      ...aboutTorture(figures.torture)
    ].join("\n\n")
  }\n`

// ---- measuring ----

/** The tests that report counters. */
const counting = [
  "packages/raft/test/engine/walk.search.test.ts",
  "packages/storage/test/FileStorage.crashes.search.test.ts",
  "packages/storage/test/FileStorage.faults.search.test.ts"
]

interface Report {
  readonly success: boolean
  readonly testResults: ReadonlyArray<{
    readonly name: string
    readonly assertionResults: ReadonlyArray<{ readonly meta: { readonly counts?: Counts } }>
  }>
}

const scriptsByFolder = (): Counts => {
  const folder = join(root, "packages/raft/test/scripts")
  const files = globSync("*/*.txt", { cwd: folder }).map((file) => file.split(sep)[0] ?? "").sort()
  return files.reduce<Counts>((sum, name) => add(sum, { [name]: 1 }), {})
}

const runCounting = (): Report => {
  const folder = mkdtempSync(join(tmpdir(), "effect-raft-"))
  const results = join(folder, "counts.json")
  try {
    const vitest = join(root, "node_modules/vitest/vitest.mjs")
    spawnSync(
      process.execPath,
      [vitest, "run", "--reporter=json", `--outputFile.json=${results}`, ...counting],
      // With a seed, the tests run at the same scale as in `pnpm torture`.
      { cwd: root, stdio: "inherit", env: { ...process.env, SEED: "1" } }
    )
    return JSON.parse(readFileSync(results, "utf8"))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

const measure = (): void => {
  const { success, testResults } = runCounting()
  if (!success) throw new Error("tests failed, so no counters were recorded")
  const files = testResults.map(({ assertionResults, name }) => {
    const counts = assertionResults.reduce<Counts>((sum, { meta }) => add(sum, meta.counts ?? {}), {})
    return [relative(root, name).split(sep).join("/"), counts] as const
  })
  const sorted = files.sort(([left], [right]) => left.localeCompare(right))
  const tests: Tests = {
    commits: [MeasuredCommit.current()],
    command: "pnpm scoreboard --measure",
    scripts: scriptsByFolder(),
    files: Object.fromEntries(sorted)
  }
  mkdirSync(figuresFolder, { recursive: true })
  writeFileSync(join(figuresFolder, "tests.json"), `${JSON.stringify(tests, undefined, 2)}\n`)
}

export const path = join(root, "docs/evidence.md")
export const current = (): string => `${page(figuresIn(figuresFolder))}\n${testScope}`

if (import.meta.main) {
  if (process.argv.includes("--measure")) measure()
  writeFileSync(path, current())
}
