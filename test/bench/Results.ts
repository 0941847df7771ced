/** The results of one benchmark run with their context, and their formatting. */
import { execFileSync } from "node:child_process"
import { cpus, release, totalmem } from "node:os"
import { type Ratio, type Row, type Spread } from "./Statistics.ts"

export interface Results {
  readonly table: string
  readonly title: string
  readonly command: string
  readonly day: string
  /** The measured commit, with the suffix `-dirty` if the checkout had changes. */
  readonly commit: string
  readonly machine: string
  readonly conditions: string
  readonly rounds: number
  readonly contestants: ReadonlyArray<{ readonly name: string; readonly settings: string; readonly isFloor?: true }>
  /** The skipped subjects, with the reasons. */
  readonly absent: ReadonlyArray<{ readonly name: string; readonly why: string }>
  readonly rows: ReadonlyArray<Row>
  readonly ratios: ReadonlyArray<Ratio>
}

/** The subject that `--beside` adds. */
export const otherCheckout = "other checkout"

/** Removes what `--beside` added, so that one run serves both a comparison and the docs. */
export const withoutOtherCheckout = (results: Results): Results => ({
  ...results,
  command: results.command.replace(/ --beside[ =].*?(?= --|$)/, ""),
  contestants: results.contestants.filter(({ name }) => name !== otherCheckout),
  rows: results.rows.filter(({ contestant }) => contestant !== otherCheckout),
  ratios: results.ratios.filter(({ against }) => against !== otherCheckout)
})

export const commit = (): string =>
  execFileSync("git", ["describe", "--always", "--dirty", "--exclude=*"], {
    cwd: import.meta.dirname,
    encoding: "utf8"
  }).trim()

export const machine = (): string => {
  const [cpu] = cpus()
  const memory = Math.round(totalmem() / 1024 ** 3)
  return `${cpus().length} × ${
    cpu?.model.trim() ?? "?"
  }, ${memory} GiB, ${process.platform} ${release()}, Node ${process.version}`
}

/** Formats a value to three significant digits: 1,230,000 or 0.0456. */
export const formatValue = (value: number): string => {
  if (!Number.isFinite(value)) return "?"
  const digits = Math.max(0, 2 - Math.floor(Math.log10(Math.max(Math.abs(value), 1e-9))))
  const rounded = Number(value.toPrecision(3))
  return rounded.toLocaleString("en-US", { maximumFractionDigits: digits })
}

export const roundsOf = ({ rounds }: Results): string => `${rounds} round${rounds === 1 ? "" : "s"}`

/** Says what a result means. A round can take several samples, so even a single round can have a range. */
export const meaningOf = ({ rounds, rows }: Results): string =>
  rounds === 1 && rows.every(({ high, low }) => low === high)
    ? "The variation between rounds is unknown."
    : "Each result is the median of all samples, with their range in parentheses if they differ."

export type Cells = ReadonlyArray<ReadonlyArray<string>>

/** A table with one row per measurement, and one column per subject. */
const tabulate = (rows: ReadonlyArray<Row>, formatCell: (spread: Spread) => string): Cells => {
  const names = [...new Set(rows.map(({ contestant }) => contestant))]
  const lines = Map.groupBy(rows, ({ unit, what }) => `${what}, ${unit}`)
  return [
    ["", ...names],
    ...[...lines].map(([label, cells]) => [
      label,
      ...names.map((name) => {
        const cell = cells.find(({ contestant }) => contestant === name)
        return cell === undefined ? "" : formatCell(cell)
      })
    ])
  ]
}

const rangeOf = ({ high, low }: Spread, format: (value: number) => string): string =>
  low === high ? "" : ` (${format(low)}–${format(high)})`

/** The results table. */
export const figures = ({ rows }: Results): Cells =>
  tabulate(rows, (row) => `${formatValue(row.median)}${rangeOf(row, formatValue)}`)

export const floorsOf = ({ contestants }: Results): ReadonlyArray<string> =>
  contestants.filter(({ isFloor }) => isFloor).map(({ name }) => name)

/** The comparison table: effect-raft divided by each other subject. */
export const comparison = (results: Results, format: (value: number) => string): Cells => {
  const headingOf = (name: string) => `against ${name}${floorsOf(results).includes(name) ? ", the floor" : ""}`
  return tabulate(
    results.ratios.map(({ against, ...ratio }) => ({ ...ratio, contestant: headingOf(against) })),
    (ratio) => `${format(ratio.median)} ×${rangeOf(ratio, format)}`
  )
}

/** Aligns cells in columns for a terminal. */
export const columns = (cells: Cells): string => {
  const widths = (cells[0] ?? []).map((_, column) => Math.max(...cells.map((line) => (line[column] ?? "").length)))
  return cells.map((line) => line.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join("  ").trimEnd()).join(
    "\n"
  )
}

export const print = (results: Results): string =>
  [
    `${results.title}\n`,
    `${results.conditions}\n${roundsOf(results)}. ${meaningOf(results)}\n`,
    columns(figures(results)),
    "",
    ...(results.ratios.length === 0 ? [] : [columns(comparison(results, formatValue)), ""]),
    ...results.absent.map(({ name, why }) => `Skipped: ${name}. ${why}`)
  ].join("\n")
