/**
 * The format version of a database, which determines what statements compute.
 *
 * The version belongs to the replicated state and not to a command, because indexes depend on the SQL functions. A
 * database is at version 1 until it applies a version 2 command. From then on every statement has version 2 semantics,
 * including queries and commands that are encoded in version 1.
 *
 * The version is an extra column of the internal table. Older versions of this package cannot write to that table, so
 * they fail at startup instead of applying commands with version 1 semantics.
 */
import type { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import type { FormatVersion } from "../protocol/statement.ts"

/** Reads the version of a database. */
export const storedVersion = (database: DatabaseSync): FormatVersion =>
  database.prepare(`PRAGMA table_info(${ownTable})`).all().some(({ name }) => name === "format") ? 2 : 1

/** The statements that change the internal schema to version 2. Internal tables start with `ownTable`. */
const version2Schema: ReadonlyArray<string> = [
  `ALTER TABLE ${ownTable} ADD COLUMN format INTEGER DEFAULT 2`
]

/** Upgrades the content of a version 1 database. The caller provides the SQLite transaction. */
export const upgradeContent = (database: DatabaseSync): void => {
  for (const sql of version2Schema) database.exec(sql)
}
