/**
 * Measures effect-raft, beside others where there are any: one table at a time.
 *
 *     pnpm bench                     says which tables there are
 *     pnpm bench durable             measures one, and prints it
 *     pnpm bench durable --quick     the same in less than a minute, for whoever tries something out
 *
 * --only ours,hashicorp   only those whose name contains one of these
 * --rounds 3              how often everyone has a turn
 * --profile               prints where the time of the process with our callers went
 * --beside ../other       lets another checkout of this project take turns as well
 *
 * Figures are kept in `results/bench`, and those of a quick or a partial run in `results/bench/trials`;
 * `pnpm bench record` takes the former into the docs. Nothing else should run meanwhile: what counts are the ratios
 * within a run, and even they suffer.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { parseArgs } from "node:util"
import * as Bursts from "./Bursts.ts"
import { type Goal, ours, ratios, rows, type Sample } from "./Figures.ts"
import * as Page from "./Page.ts"
import * as Results from "./Results.ts"
import * as Soak from "./Soak.ts"
import type { Contestant, Measured, Options, Table } from "./Table.ts"
import { chartsOf, names, tables } from "./Tables.ts"

const root = join(import.meta.dirname, "../..")
const folder = join(root, "results/bench")

const usage = (): string =>
  [
    "pnpm bench <table> [--quick] [--only <name,name>] [--rounds <n>] [--profile] [--beside <checkout>]\n",
    ...tables.map(({ flags = {}, name, title }) => {
      const own = Object.entries(flags).map(([flag, value]) => `--${flag} ${value}`).join(" ")
      return `  ${name.padEnd(10)} ${title}${own === "" ? "" : ` (${own})`}`
    }),
    "  soak       A long life in short, and what grows in it (--minutes 30)\n",
    "  record     takes what was measured last into docs/performance.md"
  ].join("\n")

interface Asked {
  readonly table: Table
  readonly options: Options
  readonly rounds: number
  readonly isWanted: (contestant: Contestant) => boolean
  /** The folder with the programs of another checkout. */
  readonly beside: string | undefined
  /** Nothing to show to others. */
  readonly isTrial: boolean
}

const nodesIn = (checkout: string): string => resolve(checkout, "test/bench/nodes")

const read = (args: ReadonlyArray<string>): Asked | undefined => {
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
  return {
    table,
    options: { isQuick: values.quick, isProfiled: values.profile, nodes: nodesIn(root), flags },
    rounds: Number(values.rounds ?? (values.quick ? table.rounds.quick : table.rounds.full)),
    isWanted: ({ name }) => only?.some((each) => name.includes(each === "ours" ? ours : each)) ?? true,
    beside: values.beside === undefined ? undefined : nodesIn(values.beside),
    isTrial: values.quick || values.profile || only !== undefined || values.beside !== undefined
  }
}

/** A table that was asked for with other flags than usual is another one: what is unusual about it. */
const variantOf = ({ options, table }: Asked): ReadonlyArray<string> =>
  Object.entries(options.flags).filter(([flag, value]) => value !== table.flags?.[flag]).map((flag) => flag.join(" "))

const other = "the other checkout"

/** Those of the table, and ours once more with the programs of another checkout. */
const contestantsOf = ({ beside: nodes, isWanted, table: { contestants } }: Asked): ReadonlyArray<Contestant> => {
  const own = contestants.find(({ name }) => name === ours)
  if (nodes === undefined) return contestants.filter(isWanted)
  if (own === undefined || !("enter" in own)) {
    throw new Error("--beside needs a table whose contestants take turns in bursts")
  }
  const enter: Bursts.Enter = (options, body) => own.enter({ ...options, nodes }, body)
  return [...contestants.filter(isWanted), { name: other, settings: nodes, enter }]
}

/** Starts the contestants one after the other, and lets them take turns. */
const inBursts = (
  { options, table }: Pick<Asked, "options" | "table">,
  [next, ...others]: ReadonlyArray<{ readonly name: string; readonly enter: Bursts.Enter }>,
  entrants: ReadonlyArray<Bursts.Entrant> = []
): Promise<ReadonlyArray<Measured>> => {
  const plan = table.plan?.(options)
  if (plan === undefined) return Promise.resolve([])
  if (next === undefined) return Bursts.takeTurns(plan, entrants)
  return next.enter(options, async (entrant) => {
    const figures = await inBursts({ options, table }, others, [...entrants, entrant])
    if (options.isProfiled && next.name === ours) await Bursts.profile(plan, entrant)
    return figures
  })
}

/** Everyone has a turn, and then everyone has the next. */
const takeTurns = async (asked: Asked) => {
  const absent: Array<{ readonly name: string; readonly why: string }> = []
  const present: Array<Contestant> = []
  for (const contestant of contestantsOf(asked)) {
    const why = await contestant.prepare?.()
    if (why === undefined) present.push(contestant)
    else absent.push({ name: contestant.name, why })
  }
  const together = present.filter((each) => "enter" in each)
  const samples: Array<Sample> = []
  for (let round = 1; round <= asked.rounds; round++) {
    console.error(`round ${round} of ${asked.rounds}`)
    const figures = await inBursts(asked, together)
    for (const each of present) {
      const measured = "enter" in each ? figures[together.indexOf(each)] ?? [] : await each.measure(asked.options)
      for (const figure of measured) samples.push({ ...figure, contestant: each.name, round })
    }
  }
  return { absent, present, samples }
}

/** Ours should be at least as good as those of the other checkout. */
const goalsBeside = (samples: ReadonlyArray<Sample>): ReadonlyArray<Goal> =>
  rows(samples).flatMap(({ contestant, unit, what }) =>
    contestant === other ? [{ what, unit, against: other, must: 1, aim: 1 }] : []
  )

if (process.argv[2] === "soak") process.exit(await Soak.run(process.argv.slice(3)))
if (process.argv[2] === "record") {
  Page.record(folder, join(root, "docs"), names, chartsOf)
  process.exit()
}
const asked = read(process.argv.slice(2))
if (asked === undefined) {
  console.log(usage())
  process.exit(process.argv.length > 2 ? 2 : 0)
}
const { isTrial, options, rounds, table } = asked
const variant = variantOf(asked)
const { absent, present, samples } = await takeTurns(asked)
const results: Results.Results = {
  table: table.name,
  title: variant.length === 0 ? table.title : `${table.title}: ${variant.join(", ")}`,
  command: ["pnpm bench", ...process.argv.slice(2)].join(" "),
  day: new Date().toISOString().slice(0, 10),
  machine: Results.machine(),
  conditions: table.conditions(options),
  rounds,
  contestants: present.map(({ name, settings }) => ({ name, settings })),
  absent,
  rows: rows(samples),
  ratios: ratios(samples, [...table.goals, ...goalsBeside(samples)])
}
console.log(Results.print(results))
const name = [table.name, ...variant].join("-").replaceAll(/[ ,]/g, "-")
const home = isTrial ? join(folder, "trials") : folder
mkdirSync(home, { recursive: true })
writeFileSync(join(home, `${name}.json`), `${JSON.stringify(results, undefined, 2)}\n`)
