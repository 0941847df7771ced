/** Hashes the rows that a command with `isChecked` writes. */
import type { Command } from "../../../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../../../connection/sqliteConnection.ts"
import { tablesOf } from "../../contentSample.ts"
import type { RowHash, Table } from "../../rowHash.ts"

/** The tables that the command or any trigger mentions. */
const namedIn = (connection: SqliteConnection, { steps }: Command): ReadonlyArray<Table> => {
  const triggers = connection.rowsOf("SELECT sql FROM sqlite_schema WHERE type = 'trigger'")
  const sql = [...steps, ...triggers].map((each) => String(each.sql)).join(" ").toLowerCase()
  // A name that contains a quotation mark always matches, because the mark may be doubled in the SQL.
  const isNamed = (name: string) => /["'`]/.test(name) || sql.includes(name.toLowerCase())
  return connection.rowsOf(tablesOf).filter(({ name }) => isNamed(String(name)))
}

/** Returns the command's result and the hash. After a schema change, the tables are hashed in full. */
export const runChecked = <A>(connection: SqliteConnection, rows: RowHash, command: Command, run: () => A) => {
  const changesSchema = command.steps.some(({ sql }) => connection.kindOf(sql) === "schema")
  const finish = changesSchema
    ? () => rows.ofTables(namedIn(connection, command))
    : rows.capture(namedIn(connection, command))
  return [run(), finish()] as const
}
