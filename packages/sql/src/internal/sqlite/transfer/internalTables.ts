/** Adds and removes the tables that make a database a member's replica. */
import type { DatabaseSync } from "node:sqlite"
import { foldCase, quote } from "../../statements/parsing/scanner.ts"
import type { Position } from "../../statements/protocol/statement.ts"
import { AppliedIndex } from "../connection/appliedIndex.ts"
import { SqliteConnection } from "../connection/sqliteConnection.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { switchMath } from "../semantics/mathSwitch.ts"
import { Rejection } from "./rejection.ts"

export const isInternal = (name: string): boolean => foldCase(name).startsWith(ownTable)

/** Whether a member wrote the database. */
export const isReplica = (database: DatabaseSync): boolean => {
  const columns = database.prepare(`PRAGMA table_info(${ownTable})`).all().map(({ name }) => name)
  return ["term", "position", "log"].every((name) => columns.includes(name))
}

/** Whether a member has marked the database as diverged, by making its disk ID negative. */
export const isDiverged = (database: DatabaseSync): boolean =>
  isReplica(database) && database.prepare(`SELECT 1 FROM ${ownTable} WHERE id = 0 AND log < 0`).get() !== undefined

/**
 * The internal tables of all format versions. They are not matched by prefix, because an application's table may have
 * been renamed to a name with the reserved prefix.
 */
const tables = ["", "_commits", "_replies", "_horizons"].map((suffix) => ownTable + suffix)

export const removeInternalTables = (database: DatabaseSync): void => {
  if (!isReplica(database)) return
  for (const table of tables) database.exec(`DROP TABLE IF EXISTS ${quote(table)}`)
}

/** Makes the database a replica at format version 4. The connection then has the members' SQL functions. */
export const addInternalTables = (database: DatabaseSync, position: Position): void => {
  const connection = new SqliteConnection(database)
  const appliedIndex = new AppliedIndex(connection)
  // Keep no math function of the runtime, because the import rebuilds the indexes.
  switchMath(database, [])
  // A direct upgrade would reject definitions that depend on the functions of version 1, which never ran on this file.
  const rejected = connection.upgrade(2) ?? connection.upgrade(4)
  if (rejected !== undefined) {
    throw new Rejection(
      "Schema",
      `an index cannot be rebuilt with the members' functions: ${rejected.rejection.message}`
    )
  }
  appliedIndex.move(position)
}

/**
 * Moves the internal table to the first row of `sqlite_schema`, as in a database that a member created. Otherwise
 * `sqlite/files/inspectFile.ts` would treat the imported tables as never replicated. The connection must not be in
 * SQLite's defensive mode.
 */
export const markAsReplicated = (database: DatabaseSync): void =>
  database.exec(`PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET rowid = (SELECT min(rowid) - 1 FROM sqlite_schema) WHERE name = '${ownTable}';
    PRAGMA writable_schema = RESET`)
