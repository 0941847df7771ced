/**
 * Finds the tables whose generated columns or `CHECK` constraints may compute differently after format version 1.
 *
 * For example, `unixepoch(t) / 3600` becomes an integer division. Even a change of type can corrupt an index: an
 * `UPDATE` recomputes all stored columns, but maintains only the indexes that depend on the columns that it sets. The
 * check reads only the schema, so it is fast and also covers future rows.
 */
import type { DatabaseSync } from "node:sqlite"
import { listAt, quote, tokensOf } from "../../../../statements/parsing/scanner.ts"
import { checkExpressions, dateCalls, generatedExpressions, readsClock, rowExpressions } from "../../dateExpressions.ts"
import { callsChangedFunction } from "./migration.ts"
import { argumentRewrites, epochRewrite, ignoresEpochType, isExactSum } from "./stableExpressions.ts"

/** Whether a declared type has `INTEGER`, `REAL` or `NUMERIC` affinity. `ANY` has no affinity in a `STRICT` table. */
const isNumeric = (type: string): boolean => /int/i.test(type) || !/char|clob|text|blob|any|^$/i.test(type)

const rewritesOf = (database: DatabaseSync, table: string, definition: string): ReadonlyArray<string> => {
  const tokens = tokensOf(definition)
  if (!rowExpressions(tokens).some(callsChangedFunction)) return []
  const columns = database.prepare(`PRAGMA main.table_xinfo(${quote(table)})`).all()
    .map(({ name, type }) => ({ name: String(name).toLowerCase(), type: String(type) }))
  const comparable = columns.filter(({ type }) => type === "" || isNumeric(type)).map(({ name }) => name)
  const { items } = listAt(tokens, tokens.findIndex(({ word }) => word === "("))
  // A numeric column converts 1 and 1.0 to the same type.
  const generated = columns.flatMap(({ type }, at) =>
    generatedExpressions(items[at] ?? []).filter((each) => !isNumeric(type) || !isExactSum(each))
  )
  const isStable = [...generated, ...checkExpressions(tokens)].every((each) => ignoresEpochType(each, comparable))
  return [...isStable ? [] : [epochRewrite], ...new Set(rowExpressions(tokens).flatMap(argumentRewrites))]
}

/** Returns a message for each table that may compute differently, with the rewrite that removes the difference. */
const findUnstableTables = (database: DatabaseSync): ReadonlyArray<string> =>
  database.prepare("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 ORDER BY name").all()
    .flatMap(({ name, sql }) => {
      const rewrites = rewritesOf(database, String(name), String(sql))
      return rewrites.length === 0 ? [] : [
        `a generated column or CHECK of the table ${quote(String(name))} may compute other results outside format ` +
        `version 1. Recreate the table, and ${rewrites.join(", and ")}`
      ]
    })

/** Version 1 accepts some definitions that read the clock. In later versions, every write to their table would fail. */
const findClockReads = (database: DatabaseSync): ReadonlyArray<string> =>
  database.prepare("SELECT type, name, sql FROM sqlite_schema WHERE rootpage > 0 AND sql NOT NULL ORDER BY name").all()
    .filter(({ sql }) => rowExpressions(tokensOf(String(sql))).flatMap(dateCalls).some(readsClock))
    .map(({ name, type }) =>
      `the ${String(type)} ${
        quote(String(name))
      } reads the clock, which an index, a generated column or a CHECK can do `
      + "only in format version 1. Recreate it without that expression, and use a view or trigger instead"
    )

/** Returns a message for each definition that prevents the upgrade. */
export const findVersion1Dependencies = (database: DatabaseSync): ReadonlyArray<string> => [
  ...findClockReads(database),
  ...findUnstableTables(database)
]
