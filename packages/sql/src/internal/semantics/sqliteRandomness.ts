/** Detects the two cases in which SQLite uses its own random numbers, which differ between nodes. */
import { largestRowId } from "../database/catalog.ts"
import type { Request } from "../protocol/statement.ts"
import { mentionsLimit } from "./autoincrement.ts"
import type { Internal, RowIdQueries } from "./schemaCache.ts"

/** Once a table contains the largest row ID, SQLite picks new row IDs at random. */
export const randomRowIdDenial =
  `the table contains the maximum row id, ${largestRowId}, so each new row needs an explicit row id`

/** Whether one of the tables contains the largest row ID. */
export const hasLargestRowId = ({ rows }: Internal, tables: ReadonlyArray<RowIdQueries>): boolean =>
  tables.some(({ hasLargest }) => rows(hasLargest).length > 0)

export const checksumOfRowIds = ({ rows }: Internal, tables: ReadonlyArray<RowIdQueries>): string =>
  JSON.stringify(tables.map(({ checksum }) => rows(checksum)))

/**
 * Call this before a write. After the write, the returned function lists the tables that may have got a random row ID.
 * A write can insert the largest row ID and remove it again, so the check also looks for large row IDs (`largeRowId`).
 * It lists a table that gets its first large row ID. A table that already had one is listed only if the table or the
 * request contains a number near 2^63. This heuristic misses computed row IDs, so format version 4 uses `rowIdGuard.ts`
 * instead.
 */
export const watchRowIds = (
  internal: Internal,
  write: { readonly mayRemoveRows: boolean; readonly request: Request; readonly rowIds: ReadonlyArray<RowIdQueries> }
): () => ReadonlyArray<RowIdQueries> => {
  const { mayRemoveRows, request, rowIds } = write
  const findLarge = () => rowIds.filter(({ hasLarge }) => internal.rows(hasLarge).length > 0)
  const before = mayRemoveRows ? findLarge() : []
  const nearLimit = before.filter(({ hasNearLimit }) => internal.rows(hasNearLimit).length > 0)
  if (hasLargestRowId(internal, nearLimit)) return () => rowIds
  return () => {
    const after = findLarge()
    if (hasLargestRowId(internal, after)) return rowIds
    if (!mayRemoveRows) return []
    return after.filter((table) => !before.includes(table) || nearLimit.includes(table) || mentionsLimit(request))
  }
}

/** Throws if a column has a random name. SQLite names duplicate columns `id`, `id:1` to `id:4`, and then at random. */
export const rejectRandomNames = ({ rows }: Internal, table: string): void => {
  const names = rows("SELECT name FROM pragma_table_xinfo(?)", table).map(({ name }) => String(name).toLowerCase())
  const bases = names.map((name) => /^(.*):(?:[5-9]|\d{2,})$/s.exec(name)?.[1])
  const base = bases.find((each) => each !== undefined && names.includes(`${each}:4`))
  if (base === undefined) return
  throw new Error(`${table} has more than five columns named ${base}, which SQLite renames at random: use aliases`)
}
