/** Runs statements again with temporary triggers, which see the row IDs that a statement stores only briefly. */
import { ownTable } from "../determinism/authorizer.ts"
import type { Step } from "../protocol/statement.ts"
import { limitQueries, nearLimit } from "../semantics/autoincrement.ts"
import type { TableFacts } from "../semantics/schemaCache.ts"
import { quote } from "./catalog.ts"
import type { SqliteConnection } from "./connection/sqliteConnection.ts"

const marker = `${ownTable}_row_id_limit`

/**
 * Whether statements that failed with `SQLITE_FULL` use an `AUTOINCREMENT` key near the limit. The caller must roll
 * back the transaction.
 */
export const reachesRowIdLimit = (connection: SqliteConnection, steps: ReadonlyArray<Step>): boolean => {
  const { database } = connection
  let [created, dropped] = [0, 0]
  const watchTables = () => {
    while (dropped < created) database.exec(`DROP TRIGGER IF EXISTS temp.${marker}_${dropped++}`)
    for (const table of limitQueries((sql) => connection.rowsOf(sql)).keys()) {
      // An insert that a conflict clause ignores also advances the counter, and fires only BEFORE triggers.
      for (const event of ["BEFORE INSERT", "AFTER UPDATE"]) {
        database.exec(`CREATE TEMP TRIGGER ${marker}_${created++} ${event} ON main.${quote(table)}
          WHEN new._rowid_ >= ${nearLimit} BEGIN SELECT RAISE(ROLLBACK, '${marker}'); END`)
      }
    }
  }
  watchTables()
  for (const step of steps) {
    const outcome = connection.run(step, "log")
    if (!database.isTransaction) return "rejection" in outcome && outcome.rejection.message === marker
    if ("rejection" in outcome && step.resultDigest === undefined) return false
    if (connection.kindOf(step.sql) === "schema") watchTables()
  }
  return false
}

/**
 * Runs a statement with triggers that abort if one of `tables` needs a new row ID while it contains the largest
 * possible row ID. If no trigger aborts, the statement's changes stay in the transaction, which the caller must roll
 * back.
 */
export const drawsRandomRowId = (
  connection: SqliteConnection,
  step: Step,
  tables: ReadonlyArray<TableFacts>
): boolean => {
  const { database } = connection
  const watched = tables.flatMap(({ name, rowIds }) => rowIds.map((queries) => ({ name, ...queries })))
  // In a BEFORE trigger, a row ID that SQLite has yet to choose is -1.
  watched.forEach(({ column, hasLargest, name }, at) =>
    connection.createProbe(`${marker}_${at} BEFORE INSERT ON main.${quote(name)}
      WHEN new.${column} = -1 AND EXISTS (${hasLargest}) BEGIN SELECT RAISE(ROLLBACK, '${marker}'); END`)
  )
  const outcome = connection.run(step, "log")
  watched.forEach((_, at) => database.exec(`DROP TRIGGER IF EXISTS temp.${marker}_${at}`))
  return "rejection" in outcome && outcome.rejection.message === marker
}
