/**
 * Prints two pages from the figures in `docs/performance`: `docs/performance.md` for users, and
 * `docs/internals/performance-goals.md` for contributors.
 */
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Chart, draw } from "./Chart.ts"
import { ours, type Row } from "./Figures.ts"
import { comparison, figures, type Results, written } from "./Results.ts"

const markdown = (cells: ReadonlyArray<ReadonlyArray<string>>): string => {
  const [head = [], ...body] = cells
  return [head, head.map(() => "---"), ...body].map((line) => `| ${line.join(" | ")} |`).join("\n")
}

/** The first questions of a user, and the row of a table that answers each. */
const questions = [
  { says: "one client waits for a write, p50 µs", table: "durable", what: "1 client", unit: "p50 µs" },
  { says: "256 clients, writes/s", table: "durable", what: "256 clients", unit: "writes/s" },
  { says: "256 clients, linearizable reads/s on the leader", table: "reads", what: "ReadIndex", unit: "/s" },
  {
    says: "the leader is killed: ms until the next write is acknowledged",
    table: "failover",
    what: "next acknowledged write",
    unit: "ms"
  }
]

/** The answers for effect-raft and for the libraries that take part in the table of writes. */
const headlines = (all: ReadonlyArray<Results>): string => {
  const names = all.find(({ table }) => table === "durable")?.contestants.map(({ name }) => name) ?? []
  const libraries = names.filter((name) => name !== "the disk alone")
  return markdown([
    ["", ...libraries],
    ...questions.map(({ says, table, unit, what }) => {
      const rows = all.find((results) => results.table === table)?.rows ?? []
      const answer = (name: string) =>
        rows.find((row) => row.contestant === name && row.what === what && row.unit === unit)
      return [
        says,
        ...libraries.map((name) => {
          const row = answer(name)
          return row === undefined ? "" : written(row.median)
        })
      ]
    })
  ])
}

const pointsOf = (rows: ReadonlyArray<Row>, { places, unit }: Chart) =>
  rows.flatMap((row) => {
    const x = places[row.what]
    return x === undefined || row.unit !== unit ? [] : [{ x, median: row.median, low: row.low, high: row.high }]
  })

const section = (results: Results, charts: ReadonlyArray<Chart>): string =>
  [
    `## ${results.title}`,
    results.conditions,
    results.contestants.map(({ name, settings }) => `- ${name}: ${settings}`).join("\n"),
    markdown(figures(results)),
    ...results.absent.map(({ name, why }) => `Left out: ${name}. ${why}`),
    ...charts.map(({ name, title }) => `![${title}](./performance/${name}.svg)`),
    `${results.rounds} rounds on ${results.day}, \`${results.command}\`, on ${results.machine}.`
  ].join("\n\n")

const page = (...parts: ReadonlyArray<string>): string => `${parts.join("\n\n")}\n`

const notice = "<!-- Printed by `pnpm bench record` from docs/performance. Do not edit. -->"

/** The same answers for effect-raft alone, as the README shows them. */
export const headlineFigures = (all: ReadonlyArray<Results>): ReadonlyArray<string> =>
  questions.flatMap(({ table, unit, what }) => {
    const rows = all.find((results) => results.table === table)?.rows ?? []
    const row = rows.find((row) => row.contestant === ours && row.what === what && row.unit === unit)
    return row === undefined ? [] : [written(row.median)]
  })

/** The page for users: first the headlines, then every figure with its method. */
export const print = (all: ReadonlyArray<Results>, chartsOf: (table: string) => ReadonlyArray<Chart>): string =>
  page(
    notice,
    "# Performance",
    "Three nodes, each a process of its own, on one machine with two cores. A write counts when it is synced to the disks "
      + "of a majority. The other libraries do the same work on the same machine.",
    headlines(all),
    "Below each table stand its machine and its command. `pnpm bench durable --quick` measures the first two rows on your "
      + "machine in less than a minute.",
    "The contestants take turns, because a shared machine can be twice as fast a minute later. So compare figures within a "
      + "table, and take each by itself for its order of magnitude. A figure is the median of all rounds, with the lowest and "
      + "the highest in brackets. [Goals](./internals/performance-goals.md) and [what costs time](./internals/performance-notes.md) are for contributors.",
    ...all.map((results) => section(results, chartsOf(results.table)))
  )

/** The page for contributors: every ratio that has a goal. */
export const printGoals = (all: ReadonlyArray<Results>): string =>
  page(
    notice,
    "# Performance goals",
    "Ratios of effect-raft to others, from the figures in [performance](../performance.md). A ratio is taken within one turn "
      + "of all contestants, and the median of these is compared with the goal. For times less is better, for rates more.",
    ...all.filter(({ ratios }) => ratios.length > 0).flatMap((results) => [
      `## ${results.title}`,
      markdown(comparison(results))
    ])
  )

const jsonIn = (folder: string): ReadonlyArray<string> =>
  existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith(".json")).sort() : []

/** Reads all records, in the order of the tables. */
export const records = (folder: string, order: ReadonlyArray<string>): ReadonlyArray<Results> => {
  const all = jsonIn(folder).map((file): Results => JSON.parse(readFileSync(join(folder, file), "utf8")))
    .sort((left, right) => left.title.localeCompare(right.title))
  return order.flatMap((table) => all.filter((results) => results.table === table))
}

/** Copies the latest results from `from` into the docs, draws the charts, and prints both pages. */
export const record = (
  from: string,
  docs: string,
  order: ReadonlyArray<string>,
  chartsOf: (table: string) => ReadonlyArray<Chart>
): void => {
  const folder = join(docs, "performance")
  mkdirSync(folder, { recursive: true })
  for (const file of jsonIn(from)) copyFileSync(join(from, file), join(folder, file))
  const all = records(folder, order)
  for (const { rows, table } of all) {
    for (const chart of chartsOf(table)) {
      const points = pointsOf(rows, chart)
      if (points.length > 0) writeFileSync(join(folder, `${chart.name}.svg`), draw(chart, points))
    }
  }
  writeFileSync(join(docs, "performance.md"), print(all, chartsOf))
  writeFileSync(join(docs, "internals/performance-goals.md"), printGoals(all))
}
