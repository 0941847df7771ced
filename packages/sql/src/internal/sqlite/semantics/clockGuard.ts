/**
 * Keeps the clock out of indexes, generated columns and `CHECK` constraints when a row contains a value such as `now`.
 *
 * SQLite rejects such a row, because its index entry could not be found later. That check works only for SQLite's
 * built-in date functions. Their deterministic replacements cannot see whether an index is calling them, so this module
 * guards them in one of two ways. If a statement calls the functions only through these schema expressions, their clock
 * access is disabled for the whole statement. For any other statement, temporary triggers evaluate the expressions
 * again for each written row, with clock access disabled.
 */
import { quote } from "../../statements/parsing/scanner.ts"
import type { FormatVersion } from "../../statements/protocol/statement.ts"
import { clockSwitch, ownTable } from "../determinism/authorizer.ts"
import type { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import type { Internal, TableFacts } from "./schemaCache.ts"

const events = ["INSERT", "UPDATE"]

const triggerName = (event: string, offset: number): string => `${ownTable}_clock_${event}_${offset}`

/** A `FROM` clause with a copy of the trigger's row. The copy has no row ID and no column affinity. */
const copiedRow = ({ columns, name }: TableFacts): string =>
  `(SELECT ${columns.map((column) => `new.${quote(column)} AS ${quote(column)}`).join(", ")}) AS ${quote(name)}`

/** Selects the primary key columns of a `WITHOUT ROWID` table. */
const primaryKey = `SELECT list.name AS path, key.name, key.coll
  FROM temp.pragma_index_list(?, 'main') AS list, temp.pragma_index_xinfo(list.name, 'main') AS key
  WHERE list.origin = 'pk' AND key.key`

/** A query that looks up the trigger's row in its table, and evaluates the expressions on it. */
const probeStoredRow = (internal: Internal, table: TableFacts): string => {
  const [rowId] = table.rowIds
  const primary = rowId === undefined ? internal.rows(primaryKey, table.name) : []
  const key = rowId === undefined
    ? primary.map(({ coll, name }) => [quote(String(name)), String(coll)])
    : [[rowId.column, "BINARY"]]
  // A table has no key if its columns hide all three names of the row ID.
  if (key.length === 0) return `SELECT ${table.dateProbes.join(", ")} FROM ${copiedRow(table)}`
  // Avoid secondary indexes, from which SQLite would read an expression instead of evaluating it.
  const path = primary[0] === undefined ? "" : `INDEXED BY ${quote(String(primary[0]["path"]))}`
  // Read the key in a subquery, because the table may be named `new`.
  const values = key.map(([column], at) => `new.${column} AS ${clockSwitch}_${at}`)
  const matches = key.map(([column, collation], at) => `${column} IS ${clockSwitch}_${at} COLLATE ${collation}`)
  // Use no join and no `NOT INDEXED`. With either, outdated statistics can turn the row ID lookup into a table scan.
  const lookup = `FROM main.${quote(table.name)} ${path} WHERE ${matches.join(" AND ")}`
  const results = table.dateProbes.map((probe) => `(SELECT ${probe} ${lookup})`)
  return `SELECT ${results.join(", ")} FROM (SELECT ${values.join(", ")})`
}

/** The query that evaluates the expressions. Old log entries depend on the inexact query of version 2. */
const probeOf = (internal: Internal, version: FormatVersion, table: TableFacts): string =>
  version < 4
    ? `SELECT ${table.dateExpressions.join(", ")} FROM ${copiedRow(table)}`
    : probeStoredRow(internal, table)

const createTriggers = (table: string, probe: string, offset: number): string =>
  events.map((event) => `CREATE TEMP TRIGGER ${triggerName(event, offset)} AFTER ${event} ON main.${quote(table)} BEGIN
      SELECT ${clockSwitch}(0);
      ${probe};
      SELECT ${clockSwitch}(1);
    END;`).join("")

const dropTriggers = (_: TableFacts, offset: number): string =>
  events.map((event) => `DROP TRIGGER IF EXISTS temp.${triggerName(event, offset)};`).join("")

/** Runs a statement that writes rows to `tables`, and whose SQL and triggers call `functions`. */
export const withClockGuard = <A>(
  internal: Internal,
  version: FormatVersion,
  tables: ReadonlyArray<TableFacts>,
  functions: ReadonlySet<string>,
  timeAndSeed: TimeAndSeed,
  run: () => A
): A => {
  const guarded = tables.filter(({ dateExpressions }) => dateExpressions.length > 0)
  if (guarded.length === 0) return run()
  const barred = guarded.flatMap(({ rowFunctions }) => rowFunctions)
  const defaults = tables.flatMap(({ defaultFunctions }) => defaultFunctions)
  if (!barred.some((name) => functions.has(name) || defaults.includes(name))) {
    timeAndSeed.barredFunctions = barred
    return run()
  }
  try {
    internal.exec(
      guarded.map((table, at) => createTriggers(table.name, probeOf(internal, version, table), at)).join("")
    )
    return run()
  } finally {
    internal.exec(guarded.map(dropTriggers).join(""))
  }
}
