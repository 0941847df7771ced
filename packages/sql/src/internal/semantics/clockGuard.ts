/**
 * Keeps the clock out of indexes, generated columns and `CHECK` constraints when a row contains a value such as `now`.
 *
 * SQLite rejects such a row, because its index entry could not be found later. That check works only for SQLite's
 * built-in date functions. Their deterministic replacements cannot see whether an index is calling them, so this module
 * guards them in one of two ways. If a statement calls the functions only through these schema expressions, their clock
 * access is disabled for the whole statement. Otherwise temporary triggers evaluate the expressions again for each
 * written row, with clock access disabled.
 */
import { quote } from "../database/catalog.ts"
import { clockSwitch, ownTable } from "../determinism/authorizer.ts"
import type { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import type { Internal, TableFacts } from "./schemaCache.ts"

const events = ["INSERT", "UPDATE"]

const triggerName = (event: string, offset: number): string => `${ownTable}_clock_${event}_${offset}`

const createTriggers = ({ columns, dateExpressions, name }: TableFacts, offset: number): string => {
  const row = columns.map((column) => `new.${quote(column)} AS ${quote(column)}`).join(", ")
  return events.map((
    event
  ) => `CREATE TEMP TRIGGER ${triggerName(event, offset)} AFTER ${event} ON main.${quote(name)} BEGIN
      SELECT ${clockSwitch}(0);
      SELECT ${dateExpressions.join(", ")} FROM (SELECT ${row}) AS ${quote(name)};
      SELECT ${clockSwitch}(1);
    END;`).join("")
}

const dropTriggers = (_: TableFacts, offset: number): string =>
  events.map((event) => `DROP TRIGGER IF EXISTS temp.${triggerName(event, offset)};`).join("")

/** Runs a statement that writes rows to `tables`, and whose SQL and triggers call `functions`. */
export const withClockGuard = <A>(
  internal: Internal,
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
    internal.exec(guarded.map(createTriggers).join(""))
    return run()
  } finally {
    internal.exec(guarded.map(dropTriggers).join(""))
  }
}
