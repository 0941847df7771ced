/**
 * Detects row IDs that `VACUUM INTO` has changed. SQLite's legacy file format ignores `DESC` in an index, but the copy
 * has the current format. Because the indexes then differ, SQLite reinserts the table's rows and numbers them from 1.
 */
import type { DatabaseSync } from "node:sqlite"
import { quote } from "../../statements/parsing/scanner.ts"
import { listOf, Rejection } from "./rejection.ts"

/** The descending indexes of the tables that have row IDs but no `INTEGER PRIMARY KEY`. */
const descendingIndexes = `
  SELECT owner.name AS owner, list.name
  FROM temp.pragma_table_list AS owner, temp.pragma_index_list(owner.name) AS list
  WHERE owner.type = 'table' AND NOT owner.wr
    AND EXISTS (SELECT 1 FROM temp.pragma_index_xinfo(list.name) WHERE "desc")
    AND (NOT EXISTS (SELECT 1 FROM temp.pragma_table_xinfo(owner.name) WHERE pk)
      OR EXISTS (SELECT 1 FROM temp.pragma_index_list(owner.name) WHERE origin = 'pk'))`

const isNumberedFromOne = (database: DatabaseSync, table: string): boolean =>
  database.prepare(`SELECT min(_rowid_) = 1 AND max(_rowid_) = count(*) AS dense FROM ${quote(table)}`).get()
    ?.["dense"] !== 0

/** Throws a `Rejection` if the copy has different row IDs than the source. */
export const assertSameRowIds = (source: DatabaseSync, copy: DatabaseSync): void => {
  const unchanged = new Set(source.prepare(descendingIndexes).all().map(({ name }) => name))
  const problems = copy.prepare(descendingIndexes).all()
    .filter(({ name, owner }) => !unchanged.has(name) && !isNumberedFromOne(source, String(owner)))
    .map(({ name, owner }) => `index ${name} of table ${owner}`)
  if (problems.length === 0) return
  throw new Rejection(
    "Schema",
    "the import would change row IDs, because the file has DESC indexes in SQLite's legacy format. In a copy, recreate "
      + `these indexes without DESC, or run VACUUM if the row IDs may change, and import the copy:${listOf(problems)}`
  )
}
