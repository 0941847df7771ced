/**
 * The format version of a database, which determines what statements compute.
 *
 * The version belongs to the replicated state and not to a command, because indexes depend on the SQL functions.
 *
 * - 5 is the current version. It adds `sqlite/versions/versionRecord.ts`,
 *   `sqlite/semantics/mathSwitch.ts` and the `content` option of FTS5. An import has version 4 until the members record
 *   their SQLite version, but has the other two from the start. Version 5 also adds `client/values/lazyRowIds.ts`.
 * - 4 is the version of 0.5.0.
 * - 1 is the version of 0.4.0, and of an empty database until its first command upgrades it.
 * - 2 is the version of a database that 0.5.0 has imported, until all members have connected. A version 1 database also
 *   reaches it by applying a command that is encoded in version 2, as after a forced skip of its upgrade.
 *
 * The rules of older versions are in `sqlite/semantics/legacy`.
 *
 * The version is stored as columns of the internal table. Applications can read that table's definition, so the
 * statements below must not change.
 */
import type { DatabaseSync } from "node:sqlite"
import type { FormatVersion } from "../../statements/protocol/statement.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { runStatement } from "../runStatement.ts"
import { migrateContent } from "../semantics/legacy/format1/migration.ts"
import { switchMath } from "../semantics/mathSwitch.ts"
import { commitSchema } from "./commitTable.ts"

const unreleased = "the database has format version 3, which no release of @effect-raft/sql writes. " +
  "Run 0.5.0 on all members, which upgrades the database, and take a snapshot on each"

/** Throws if the version is unsupported. */
export const storedVersion = (database: DatabaseSync): FormatVersion => {
  const columns = database.prepare(`PRAGMA table_info(${ownTable})`).all().map(({ name }) => name)
  if (columns.includes("runtimes")) return 5
  if (columns.includes("version4")) return 4
  if (columns.includes("version")) throw new Error(unreleased)
  return columns.includes("format") ? 2 : 1
}

/** The statements that change the internal schema to version 2. Internal tables start with `ownTable`. */
const version2Schema: ReadonlyArray<string> = [
  `ALTER TABLE ${ownTable} ADD COLUMN format INTEGER DEFAULT 2`,
  `ALTER TABLE ${ownTable} ADD COLUMN outcomes TEXT`,
  `ALTER TABLE ${ownTable} ADD COLUMN unverified INTEGER`,
  ...commitSchema
]

const upgradeTo2 = (database: DatabaseSync): void => {
  for (const sql of version2Schema) database.exec(sql)
  migrateContent(database)
}

/**
 * Adds a `NOT NULL` column without a default, which makes older writers fail. SQLite allows that only on an empty
 * table, so the rows are deleted and reinserted.
 */
const upgradeTo4 = (database: DatabaseSync): void => {
  const rows = database.prepare(`DELETE FROM ${ownTable} RETURNING *`).all().map((row) => Object.values(row))
  database.exec(`ALTER TABLE ${ownTable} ADD COLUMN version INTEGER NOT NULL`)
  for (const row of rows) {
    runStatement(database.prepare(`INSERT INTO ${ownTable} VALUES (${"?, ".repeat(row.length)}4)`), ...row)
  }
  database.exec(`ALTER TABLE ${ownTable} ADD COLUMN version4 INTEGER
      CONSTRAINT "this database requires a newer @effect-raft/sql" CHECK (version <> 3)`)
}

/** Upgrades an older database. The caller provides the SQLite transaction and the functions of the new version. */
export const upgradeContent = (database: DatabaseSync, version: FormatVersion): void => {
  const stored = storedVersion(database)
  if (stored === 1) upgradeTo2(database)
  if (stored < 4 && version >= 4) upgradeTo4(database)
  if (version < 5) return
  switchMath(database)
  database.exec(`ALTER TABLE ${ownTable} ADD COLUMN runtimes TEXT`)
}
