/**
 * Finds values that violate their column's affinity or `NOT NULL`, in tables with a virtual column. SQLite's integrity
 * check reports such values too, but skips the rest of a table once a virtual column has failed for one row.
 */
import type { DatabaseSync } from "node:sqlite"
import { quote } from "../../statements/parsing/scanner.ts"

const storedColumns = `SELECT t.name AS owner, c.name, c."notnull" AS required,
    iif(c.type = 'ANY' AND (SELECT strict FROM temp.pragma_table_list(t.name)), '', c.type) AS type
  FROM sqlite_schema AS t, temp.pragma_table_xinfo(t.name) AS c
  WHERE t.type = 'table' AND t.rootpage > 0 AND c.hidden <> 2
    AND EXISTS (SELECT 1 FROM temp.pragma_table_xinfo(t.name) WHERE hidden = 2)`

/** The condition for a value that SQLite would convert when storing it. See https://sqlite.org/datatype3.html. */
const isWrong = (column: string, type: string): string => {
  const isNumericText = `typeof(${column}) = 'text' AND CAST(${column} AS NUMERIC) = +${column}`
  if (/int/i.test(type)) return isNumericText
  if (/char|clob|text/i.test(type)) return `typeof(${column}) IN ('integer', 'real')`
  return /blob|^$/i.test(type) ? "0" : isNumericText
}

export const findWrongTypes = (database: DatabaseSync): ReadonlyArray<string> =>
  database.prepare(storedColumns).all().flatMap(({ name, owner, required, type }) => {
    const column = quote(String(name))
    const hasRow = (condition: string) =>
      database.prepare(`SELECT 1 FROM main.${quote(String(owner))} WHERE ${condition}`).get() !== undefined
    // Use `typeof`, because SQLite optimizes `IS NULL` to false for a `NOT NULL` column.
    if (required === 1 && hasRow(`typeof(${column}) = 'null'`)) return [`NULL value in ${owner}.${name}`]
    return hasRow(isWrong(column, String(type))) ? [`a value of the wrong type in ${owner}.${name}`] : []
  })
