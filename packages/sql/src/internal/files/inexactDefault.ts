/**
 * Finds the `REAL` columns whose default is an integer that a double cannot represent.
 *
 * Rows that predate `ALTER TABLE … ADD COLUMN` take their value from the default. SQLite 3.53 indexes the exact integer
 * for such a row, but stores the rounded value at the row's next update. The index then no longer matches the table on
 * any member, and deleting the row fails with `SQLITE_CORRUPT_INDEX`.
 */
import type { DatabaseSync } from "node:sqlite"

export const inexactDefaultDenial = "a REAL column cannot store this integer default exactly, which can make SQLite "
  + "corrupt the column's indexes: write the default with a decimal point"

const hasRealAffinity = (type: string): boolean =>
  /real|floa|doub/i.test(type) && !/int|char|clob|text|blob/i.test(type)

/** The integers that may fit in 64 bits, without sign and digit separators. */
const integers = /(?<![\w.])(?:0x0*[\da-f]{1,16}|0*\d{1,19})(?![\w.])/gi

const isInexact = (literal: string): boolean => {
  const value = /^0x/i.test(literal) ? BigInt.asIntN(64, BigInt(literal)) : BigInt(literal)
  return value < 2n ** 63n && BigInt(Number(value)) !== value
}

/** `type` is the column's declared type, and `expression` is the SQL of its default. */
const isInexactDefault = (type: string, expression: string): boolean =>
  hasRealAffinity(type) && (expression.replaceAll("_", "").match(integers)?.some(isInexact) ?? false)

const defaults = `SELECT t.name AS owner, c.name, c.type, c.dflt_value AS expression
  FROM sqlite_schema AS t, temp.pragma_table_xinfo(t.name) AS c
  WHERE t.type = 'table' AND t.rootpage > 0 AND c.dflt_value NOT NULL`

/** The schema does not show whether a column was added later, so this includes the columns of `CREATE TABLE`. */
export const inexactColumns = (database: DatabaseSync) =>
  database.prepare(defaults).all()
    .filter(({ expression, type }) => isInexactDefault(String(type), String(expression)))
    .map(({ name, owner }) => ({ table: String(owner), column: String(name) }))

const indexesOnColumn = `SELECT i.name FROM temp.pragma_index_list(?) AS i, temp.pragma_index_xinfo(i.name) AS k
  WHERE k.name = ? AND i.origin = 'c'`

/** The names of the indexes on those columns. An added column cannot have the index of a constraint. */
export const inexactIndexes = (database: DatabaseSync): ReadonlyArray<string> =>
  inexactColumns(database).flatMap(({ column, table }) =>
    database.prepare(indexesOnColumn).all(table, column).map(({ name }) => String(name))
  )
