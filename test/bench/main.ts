/**
 * The benchmark runner. Measures one table at a time, against other implementations where available.
 *
 *     pnpm bench                     lists the tables
 *     pnpm bench durable             measures and prints one
 *     pnpm bench durable --quick     the same in under a minute, for experiments
 *
 *     --only ours,hashicorp   only the subjects whose name contains one of these
 *     --rounds 3              the number of rounds
 *     --profile               prints a CPU profile of the process with the effect-raft callers
 *     --beside ../other       also runs the same programs on the packages of another checkout
 *
 * Results are saved in `results/bench`, and those of quick or partial runs in `results/bench/trials`. The figures
 * of another checkout are saved only as a trial.
 *
 * `pnpm bench record` copies those of the published tables into the docs, where the other tables keep theirs. Run
 * nothing else during a measurement: other load distorts even the ratios within a run.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import * as Bursts from "./Bursts.ts"
import * as Checkout from "./Checkout.ts"
import * as Report from "./Report.ts"
import * as Results from "./Results.ts"
import * as Soak from "./Soak.ts"
import { ours, ratios, rows, type Sample } from "./Statistics.ts"
import type { Measured, Options, Subject, Table } from "./Table.ts"
import { published, tables } from "./Tables.ts"

const root = join(import.meta.dirname, "../..")
const folder = join(root, "results/bench")

const usage = (): string =>
  [
    "pnpm bench <table> [--quick] [--only <name,name>] [--rounds <n>] [--profile] [--beside <checkout>]\n",
    ...tables.map(({ flags = {}, name, title }) => {
      const own = Object.entries(flags).map(([flag, value]) => `--${flag} ${value}`).join(" ")
      return `  ${name.padEnd(10)} ${title}${own === "" ? "" : ` (${own})`}`
    }),
    "  soak       Soak test for resource leaks (--minutes 30)\n",
    "  record     Copies the latest results into docs/performance.md"
  ].join("\n")

interface Invocation {
  readonly table: Table
  readonly options: Options
  readonly rounds: number
  readonly isWanted: (contestant: Subject) => boolean
  /** The folder of another checkout. */
  readonly beside: string | undefined
  /** Whether the run is quick or partial, and therefore not for publication. */
  readonly isTrial: boolean
}

const read = async (args: ReadonlyArray<string>): Promise<Invocation | undefined> => {
  const table = tables.find(({ name }) => name === args[0])
  if (table === undefined) return undefined
  const own = Object.entries(table.flags ?? {})
  const { values } = parseArgs({
    args: args.slice(1),
    options: {
      quick: { type: "boolean", default: false },
      profile: { type: "boolean", default: false },
      rounds: { type: "string" },
      only: { type: "string" },
      beside: { type: "string" },
      ...Object.fromEntries(own.map(([flag, value]) => [flag, { type: "string" as const, default: value }]))
    }
  })
  const flags = Object.fromEntries(own.map(([flag, value]) => [flag, String(Reflect.get(values, flag) ?? value)]))
  const only = values.only?.split(",")
  const nodes = table.isBundled ? await Checkout.bundledNodesOn(root) : join(import.meta.dirname, "nodes")
  return {
    table,
    options: { isQuick: values.quick, isProfiled: values.profile, nodes, flags },
    rounds: Number(values.rounds ?? (values.quick ? table.rounds.quick : table.rounds.full)),
    isWanted: ({ name }) => only?.some((each) => name.includes(each === "ours" ? ours : each)) ?? true,
    beside: values.beside,
    isTrial: values.quick || values.profile || only !== undefined
  }
}

/** The flags that differ from their defaults. A run with any is recorded as a separate variant. */
const variantOf = ({ options, table }: Invocation): ReadonlyArray<string> =>
  Object.entries(options.flags).filter(([flag, value]) => value !== table.flags?.[flag]).map((flag) => flag.join(" "))

/** The table's subjects, plus effect-raft from another checkout if requested. */
const subjectsOf = async ({ beside, isWanted, table }: Invocation): Promise<ReadonlyArray<Subject>> => {
  const { contestants, isBundled } = table
  const own = contestants.find(({ name }) => name === ours)
  if (beside === undefined) return contestants.filter(isWanted)
  if (own === undefined || !("enter" in own || own.runsBeside)) throw new Error("this table does not support --beside")
  const nodes = isBundled ? await Checkout.bundledNodesOn(beside) : Checkout.nodesOn(beside)
  const named = { name: Results.otherCheckout, settings: beside }
  const added: Subject = "enter" in own
    ? { ...named, enter: (options, body) => own.enter({ ...options, nodes }, body) }
    : { ...named, measure: (options) => own.measure({ ...options, nodes }) }
  return [...contestants.filter(isWanted), added]
}

/** Starts the subjects one by one, and measures them in interleaved bursts. */
const inBursts = (
  { options, rounds, table }: Pick<Invocation, "options" | "rounds" | "table">,
  [next, ...others]: ReadonlyArray<{ readonly name: string; readonly enter: Bursts.Enter }>,
  subjects: ReadonlyArray<Bursts.RunningSubject> = []
): Promise<ReadonlyArray<ReadonlyArray<Measured>>> => {
  const plan = table.plan?.(options)
  if (plan === undefined) return Promise.resolve([])
  if (next === undefined) return Bursts.interleave(plan, subjects, rounds)
  return next.enter(options, async (subject) => {
    const figures = await inBursts({ options, rounds, table }, others, [...subjects, subject])
    if (options.isProfiled && next.name === ours) await Bursts.profile(plan, subject)
    return figures
  })
}

/** Lists each start of the subjects, with the rounds that it serves. */
const startsOf = ({ options, rounds, table }: Invocation) =>
  table.dataSets?.map((dataSet) => ({ label: dataSet, first: 1, rounds, options: { ...options, dataSet } }))
    ?? Array.from({ length: rounds }, (_, at) => ({
      label: `round ${at + 1} of ${rounds}`,
      first: at + 1,
      rounds: 1,
      options
    }))

/** Runs all rounds, measuring every subject in each. */
const runRounds = async (invocation: Invocation) => {
  const absent: Array<{ readonly name: string; readonly why: string }> = []
  const present: Array<Subject> = []
  for (const contestant of await subjectsOf(invocation)) {
    const why = await contestant.prepare?.()
    if (why === undefined) present.push(contestant)
    else absent.push({ name: contestant.name, why })
  }
  const together = present.filter((each) => "enter" in each)
  const samples: Array<Sample> = []
  for (const { first, label, options, rounds } of startsOf(invocation)) {
    console.error(label)
    const figures = await inBursts({ options, rounds, table: invocation.table }, together)
    for (const each of present) {
      const byRound = "enter" in each ? figures[together.indexOf(each)] ?? [] : [await each.measure(options)]
      for (const [at, measured] of byRound.entries()) {
        for (const figure of measured) samples.push({ ...figure, contestant: each.name, round: first + at })
      }
    }
  }
  return { absent, present, samples }
}

if (process.argv[2] === "soak") process.exit(await Soak.run(process.argv.slice(3)))
if (process.argv[2] === "record") {
  Report.record(folder, join(root, "docs"), published)
  process.exit()
}
const invocation = await read(process.argv.slice(2))
if (invocation === undefined) {
  console.log(usage())
  process.exit(process.argv.length > 2 ? 2 : 0)
}
const { beside, isTrial, options, rounds, table } = invocation
const variant = variantOf(invocation)
const { absent, present, samples } = await runRounds(invocation)
const results: Results.Results = {
  table: table.name,
  title: variant.length === 0 ? table.title : `${table.title} (\`--${variant.join(" --")}\`)`,
  command: ["pnpm bench", ...process.argv.slice(2)].join(" "),
  day: new Date().toISOString().slice(0, 10),
  commit: Results.commit(),
  machine: Results.machine(),
  conditions: `${table.conditions(options)}${table.isBundled ? " The programs load the bundled packages." : ""}`,
  rounds,
  contestants: present.map(({ isFloor, name, settings }) => ({ name, settings, ...isFloor && { isFloor } })),
  absent,
  rows: rows(samples),
  ratios: ratios(samples)
}
console.log(Results.print(results))
const name = [table.name, ...variant].join("-").replaceAll(/[ ,]/g, "-")
const save = (target: string, saved: Results.Results): void => {
  mkdirSync(target, { recursive: true })
  writeFileSync(join(target, `${name}.json`), `${JSON.stringify(saved, undefined, 2)}\n`)
}
if (isTrial || beside !== undefined) save(join(folder, "trials"), results)
if (!isTrial) save(folder, Results.withoutOtherCheckout(results))
