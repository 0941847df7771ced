/** Formats a value or a page of a service's state. */
import type { StateView } from "effect-raft/Operator"
import type { Json, JsonObject } from "effect/Schema"
import { escaped, escapedLines, shortened } from "../terminal/escape.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"

type Page = Extract<StateView, { readonly _tag: "Page" }>

/** The characters of a cell in a page. Keys are never shortened, because users copy them into the next command. */
const maxCellLength = 60

/** Rows with more distinct fields than this, such as records, are shown in one column. */
const maxFields = 24

/** Matches a string that could be mistaken for another value, or that has invisible characters. */
const needsQuotes = /^(?:|null|true|false)$|^["[{\s]|\s$|\p{Cc}/u

const cellOf = (value: Json): string =>
  typeof value === "string" && !needsQuotes.test(value) && escaped(value) === value
    ? value
    : escaped(JSON.stringify(value))

const isObject = (value: Json): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** The cells of each row by column name. Rows that are objects have a column for each field. */
const columnsOf = (values: ReadonlyArray<Json>) => {
  if (values.every(isObject)) {
    const names = [...new Set(values.flatMap((value) => Object.keys(value)))]
    if (names.length <= maxFields) return { names, cells: values.map((value) => new Map(Object.entries(value))) }
  }
  return { names: ["value"], cells: values.map((value) => new Map([["value", value]])) }
}

const printPage = ({ asOf, rows, size }: Page): string => {
  const { cells, names } = columnsOf(rows.map(({ value }) => value))
  const short = (value: Json | undefined) => value === undefined ? "" : shortened(cellOf(value), maxCellLength)
  const lines = rows.map(({ key }, at) => [cellOf(key), ...names.map((name) => short(cells[at]?.get(name)))])
  const table = rows.length === 0 ? [] : Table.print([["key", ...names.map(cellOf)], ...lines])
  const part = rows.length < size ? `${rows.length} of ` : ""
  return [...table, `${part}${FormatUnits.of(size, "row", "rows")} at entry ${asOf}.`].join("\n")
}

export const print = (view: StateView): string =>
  view._tag === "Page" ? printPage(view) : escapedLines(JSON.stringify(view.value, undefined, 2))
