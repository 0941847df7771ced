/** Formats logged writes. SQL and parameters are user-supplied, so terminal control characters in them are escaped. */
import type { Write } from "@effect-raft/sql/PointInTime"
import { escaped, oneLine, shortened } from "../terminal/escape.ts"

type Statement = Write["statements"][number]
type Value = Statement["params"][number]

/** The display limits: characters per statement, characters per value, values per statement, statements per entry. */
const limits = { sql: 300, value: 40, values: 10, statements: 10 }

const literalOf = (value: Value): string => {
  if (typeof value === "string") return `'${shortened(value, limits.value).replaceAll("'", "''")}'`
  if (!(value instanceof Uint8Array)) return value === null ? "NULL" : String(value)
  return `x'${shortened(value.subarray(0, limits.value).toHex(), limits.value)}'`
}

const printStatement = ({ params, sql }: Statement): string => {
  const values = [...params.slice(0, limits.values).map(literalOf), ...params.length > limits.values ? ["…"] : []]
  return escaped(shortened(oneLine(sql).trim(), limits.sql) + (params.length === 0 ? "" : `  -- ${values.join(", ")}`))
}

/** Normalizes text for searching. It strips identifier quotes, which ORMs and Effect's `sql` add to every name. */
const normalized = (text: string): string => oneLine(text.replaceAll(/["`[\]]/g, "")).toLowerCase()

/**
 * Returns a predicate that looks for `search` in a statement and its parameters. It ignores case and collapses
 * whitespace.
 */
export const matcher = (search: string): (statement: Statement) => boolean => {
  const wanted = normalized(search)
  const contains = (value: Value) =>
    value !== null && !(value instanceof Uint8Array) && normalized(String(value)).includes(wanted)
  return ({ params, sql }) => contains(sql) || params.some(contains)
}

/** The time in UTC with milliseconds, in the format that `--before` accepts. */
const timeOf = (millis: number): string => new Date(millis).toJSON() ?? "unknown"

const indexWidth = 9

export const heading = `${"entry".padStart(indexWidth)}  ${"time".padEnd(timeOf(0).length)}  statements`

/** One line per statement. For a long transaction, only the matching statements are shown. */
export const print = ({ index, statements, time }: Write, matches: (statement: Statement) => boolean): string => {
  const shown = (statements.length > limits.statements ? statements.filter(matches) : statements)
    .slice(0, limits.statements)
  const rest = shown.length < statements.length ? [`and ${statements.length - shown.length} more`] : []
  const start = `${String(index).padStart(indexWidth)}  ${timeOf(time)}  `
  return start + [...shown.map(printStatement), ...rest].join(`\n${" ".repeat(start.length)}`)
}

const jsonValueOf = (value: Value) => {
  if (value instanceof Uint8Array) return { blob: value.toBase64() }
  if (typeof value === "bigint") return { integer: String(value) }
  return typeof value === "number" && !Number.isFinite(value) ? { real: String(value) } : value
}

/** One line of JSON, with nothing shortened. */
export const toJson = ({ index, statements, time }: Write): string =>
  escaped(JSON.stringify({
    index,
    time: timeOf(time),
    statements: statements.map(({ params, sql }) => ({ sql, params: params.map(jsonValueOf) }))
  }))
