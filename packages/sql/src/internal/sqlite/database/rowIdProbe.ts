/** Finds out whether a command that failed with `SQLITE_FULL` has used an `AUTOINCREMENT` key near the limit. */
import { quote } from "../../statements/parsing/scanner.ts"
import type { Step } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { limitQueries, nearLimit } from "../semantics/autoincrement.ts"

const marker = `${ownTable}_row_id_limit`

/**
 * Runs the statements with triggers that abort at the first key near the limit. The caller must roll back the
 * transaction.
 */
export const reachesRowIdLimit = (connection: SqliteConnection, steps: ReadonlyArray<Step>): boolean => {
  const { database } = connection
  let created = 0
  let dropped = 0
  const watchTables = () => {
    while (dropped < created) database.exec(`DROP TRIGGER IF EXISTS temp.${marker}_${dropped++}`)
    for (const table of limitQueries((sql) => connection.rowsOf(sql)).keys()) {
      // Use BEFORE INSERT, because an ignored insert advances the counter without firing AFTER triggers.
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
