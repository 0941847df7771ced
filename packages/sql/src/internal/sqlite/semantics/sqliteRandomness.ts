/** Detects the two cases in which SQLite uses its own random numbers, which differ between nodes. */
import { largestRowId } from "../catalog.ts"
import type { Internal, RowIdQueries } from "./schemaCache.ts"

/** Once a table contains the largest row ID, SQLite picks new row IDs at random. */
export const randomRowIdDenial =
  `the table contains the maximum row id, ${largestRowId}, so each new row needs an explicit row id`

/** Whether one of the tables contains the largest row ID. */
export const hasLargestRowId = ({ rows }: Internal, tables: ReadonlyArray<RowIdQueries>): boolean =>
  tables.some(({ hasLargest }) => rows(hasLargest).length > 0)

/** Throws if a column has a random name. SQLite names duplicate columns `id`, `id:1` to `id:4`, and then at random. */
export const rejectRandomNames = ({ rows }: Internal, table: string): void => {
  const names = rows("SELECT name FROM pragma_table_xinfo(?)", table).map(({ name }) => String(name).toLowerCase())
  const bases = names.map((name) => /^(.*):(?:[5-9]|\d{2,})$/s.exec(name)?.[1])
  const base = bases.find((each) => each !== undefined && names.includes(`${each}:4`))
  if (base === undefined) return
  throw new Error(`${table} has more than five columns named ${base}, which SQLite renames at random: use aliases`)
}
