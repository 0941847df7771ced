/** Keeps large integers exact in relational queries, whose nested rows Drizzle would pass to `JSON.parse`. */
import { mayHoldLargeInteger, parseExactly } from "../values/largeIntegers.ts"
import { unrounded } from "./rounding.ts"

type Mapper = (rows: Array<Array<unknown>>, mapColumnValue?: (value: unknown) => unknown) => unknown

/**
 * Drizzle accepts a relation that is already parsed. A text column can look like a relation, but Drizzle passes only
 * columns to `mapColumnValue`, which restores their text.
 */
export const withExactIntegers = (mapper: Mapper): Mapper => (rows) => {
  const texts = new Map<unknown, string>()
  const parse = (value: unknown): unknown => {
    if (!mayHoldLargeInteger(value)) return value
    const parsed = parseExactly(value, parse)
    if (parsed === undefined) return value
    texts.set(parsed, value)
    return parsed
  }
  const columns: Array<unknown> = []
  const decoded = mapper(rows.map((row) => row.map(parse)), (value) => {
    const column = texts.get(value) ?? value
    columns.push(column)
    return column
  })
  return unrounded(columns, decoded)
}
