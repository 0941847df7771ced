/** Runs statements again with temporary triggers, which see the row IDs that a statement stores only briefly. */
import { ownTable } from "../determinism/authorizer.ts"
import { tokensOf } from "../parsing/scanner.ts"
import type { Step } from "../protocol/statement.ts"
import { limitQueries, nearLimit } from "../semantics/autoincrement.ts"
import type { TableFacts } from "../semantics/schemaCache.ts"
import { largestRowId, quote } from "./catalog.ts"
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

/** A statement of a trial, the tables to watch while it runs again, and its error message in the trial. */
export interface Probe {
  readonly step: Step
  readonly tables: ReadonlyArray<TableFacts>
  readonly error: string | undefined
}

const hasBeforeInsertTrigger = (connection: SqliteConnection, table: string): boolean => {
  const query = "SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE"
  return [...connection.iterate(query, table)].some(({ sql }) => {
    // The stored text starts with `CREATE TRIGGER name`, and the default timing is BEFORE.
    const [timing, event] = tokensOf(String(sql)).slice(3)
    return (timing?.word === "before" ? event : timing)?.word === "insert"
  })
}

/** The triggers that fail a statement if the table may need a new row ID while it contains the largest row ID. */
const triggersFor = (connection: SqliteConnection, { rowIds }: TableFacts): ReadonlyArray<string> =>
  rowIds.flatMap(({ column, hasLargest, table }) => {
    // An invalid JSON path replaces `RAISE`, whose constraint error a virtual table's conflict clause could ignore.
    const trigger = (event: string, condition: string) => `${event} ON main.${quote(table)} WHEN ${condition}
        BEGIN SELECT json_extract(json_quote(new.${column}), '${marker}'); END`
    // An application's BEFORE trigger runs after the temporary trigger, and could store the largest row ID only then.
    const stores = hasBeforeInsertTrigger(connection, table) ? ["AFTER INSERT", "AFTER UPDATE"] : []
    return [
      // In a BEFORE trigger, a row ID that SQLite has yet to choose is -1.
      trigger("BEFORE INSERT", `new.${column} = -1 AND EXISTS (${hasLargest})`),
      ...stores.map((event) => trigger(event, `new.${column} = ${largestRowId}`))
    ]
  })

/** Whether a statement may draw a random row ID in a watched table. The caller must roll back the transaction. */
export const drawsRandomRowId = (
  connection: SqliteConnection,
  probes: ReadonlyArray<Probe>,
  onStatement: () => void
): boolean => {
  const { database } = connection
  let watched: ReadonlyArray<TableFacts> = []
  let created = 0
  const watch = (tables: ReadonlyArray<TableFacts>) => {
    // Faster: creating a trigger makes SQLite recompile every statement.
    if (tables.length === watched.length && tables.every(({ name }, at) => name === watched[at]?.name)) return
    while (created > 0) database.exec(`DROP TRIGGER IF EXISTS temp.${marker}_${--created}`)
    watched = tables
    // Defensive mode forbids triggers on shadow tables. A watched statement has already compiled in that mode.
    connection.setDefensive(tables.every(({ columns }) => columns.length > 0))
    for (const trigger of tables.flatMap((table) => triggersFor(connection, table))) {
      connection.createProbe(`${marker}_${created++} ${trigger}`)
    }
  }
  try {
    const draws = probes.some(({ error, step, tables }) => {
      if (!database.isTransaction) return false
      onStatement()
      watch(tables)
      const outcome = connection.run(step, "log")
      // A virtual table may replace the trigger's message, so any new error counts.
      return tables.length > 0 && "rejection" in outcome && outcome.rejection.message !== error
    })
    watch([])
    return draws
  } finally {
    connection.setDefensive(true)
  }
}
