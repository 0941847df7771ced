/**
 * Finds the `REAL` columns whose default is an integer that a double cannot represent.
 *
 * Rows that predate `ALTER TABLE … ADD COLUMN` take their value from the default. SQLite 3.53 indexes the exact integer
 * for such a row, but stores the rounded value at the row's next update. The index then no longer matches the table on
 * any member, and deleting the row fails with `SQLITE_CORRUPT_INDEX`.
 */
import { DatabaseSync } from "node:sqlite"
import { listAt, textOf, tokensOf } from "../../statements/parsing/scanner.ts"

export const inexactDefaultDenial = "a REAL column cannot store this integer default exactly, which can make SQLite "
  + "corrupt the column's indexes: write the default with a decimal point"

const hasRealAffinity = (type: string): boolean =>
  /real|floa|doub/i.test(type) && !/int|char|clob|text|blob/i.test(type)

/** Runs `work` on an empty database. Returns undefined if SQLite rejects a statement. */
const inScratch = <A>(work: (database: DatabaseSync) => A): A | undefined => {
  const database = new DatabaseSync(":memory:", { readBigInts: true })
  try {
    return work(database)
  } catch {
    return undefined
  } finally {
    database.close()
  }
}

/** The value that existing rows get from a default, before it is rounded. Undefined if it is not a constant. */
const constantOf = (expression: string): unknown =>
  inScratch((database) => {
    database.exec("CREATE TABLE t AS SELECT 1")
    // The interpolation is safe: `prepare` compiles only one statement, and an added default can call no function.
    database.prepare(`ALTER TABLE t ADD c NUMERIC DEFAULT ${expression}`).run()
    return database.prepare("SELECT c FROM t").get()?.["c"]
  })

/** `type` is the column's declared type, and `expression` is the SQL of its default, with or without parentheses. */
const isInexactDefault = (type: string, expression: string): boolean => {
  const value = hasRealAffinity(type) ? constantOf(`(${expression}\n)`) ?? constantOf(expression) : undefined
  return typeof value === "bigint" && BigInt(Number(value)) !== value
}

/** Whether a statement is an `ALTER TABLE … ADD COLUMN` that adds a `REAL` column with an inexact default. */
export const addsInexactColumn = (sql: string): boolean => {
  const tokens = tokensOf(sql)
  const add = tokens[0]?.word === "alter" ? tokens.findIndex(({ word }) => word === "add") : -1
  if (add < 0) return false
  // Replace each `CHECK` with `CHECK (1)`, because it may refer to columns that the scratch table lacks.
  let definition = ""
  let start = add + (tokens[add + 1]?.word === "column" ? 3 : 2)
  for (let at = start; at < tokens.length; at++) {
    if (tokens[at]?.word !== "check") continue
    definition += `${textOf(sql, tokens.slice(start, at))} CHECK (1) `
    at = listAt(tokens, at + 1).close
    start = at + 1
  }
  return inScratch((database) => {
    database.exec("CREATE TABLE t (a)")
    database.prepare(`ALTER TABLE t ADD c ${definition}${textOf(sql, tokens.slice(start))}`).run()
    return inexactColumns(database).length > 0
  }) === true
}

const defaults = `SELECT t.name AS owner, c.name, c.type, c.dflt_value AS expression
  FROM sqlite_schema AS t, temp.pragma_table_xinfo(t.name) AS c
  WHERE t.type = 'table' AND t.rootpage > 0 AND c.dflt_value NOT NULL`

/**
 * The columns with an inexact default. The schema does not show whether a column was added later, so the columns of
 * `CREATE TABLE` are included.
 */
export const inexactColumns = (database: DatabaseSync) =>
  database.prepare(defaults).all()
    .filter(({ expression, type }) => isInexactDefault(String(type), String(expression)))
    .map(({ name, owner }) => ({ table: String(owner), column: String(name) }))

const indexesOnColumn = `SELECT i.name FROM temp.pragma_index_list(?) AS i, temp.pragma_index_xinfo(i.name) AS k
  WHERE k.name = ? AND i.origin = 'c'`

/**
 * The names of the indexes on `inexactColumns`. Indexes that back a constraint are left out, because an added column
 * cannot be `UNIQUE` or a primary key.
 */
export const inexactIndexes = (database: DatabaseSync): ReadonlyArray<string> =>
  inexactColumns(database).flatMap(({ column, table }) =>
    database.prepare(indexesOnColumn).all(table, column).map(({ name }) => String(name))
  )
