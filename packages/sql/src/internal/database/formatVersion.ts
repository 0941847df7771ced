/**
 * The format version of a database, which determines what statements compute.
 *
 * The version belongs to the replicated state and not to a command, because indexes depend on the SQL functions. A
 * database is at version 1 until it applies a version 2 command. From then on every statement has version 2 semantics,
 * including queries and commands that are encoded in version 1.
 *
 * At apply, version 3 rejects random row IDs (`semantics/rowIdGuard.ts`) and node-specific FTS5 values
 * (`determinism/searchState.ts`). It flushes full-text indexes after each write (`semantics/atomicWrite.ts`). Its
 * content samples include virtual tables. Its row hashes include R*Tree tables, and omit the rows that a command has
 * rolled back.
 *
 * Version 4 evaluates date expressions on the stored row (`semantics/clockGuard.ts`). An upgrade from version 1 to
 * version 4 is rejected if a table definition may depend on the old functions (`upgradeCheck.ts`).
 *
 * Each version adds a column to the internal table. Older versions of this package then cannot write to that table, so
 * they fail at startup instead of applying commands with older semantics.
 */
import type { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { changedFunctions } from "../determinism/sqlFunctions.ts"
import { type Token, tokensOf, unquoted } from "../parsing/scanner.ts"
import type { FormatVersion } from "../protocol/statement.ts"
import { quote } from "./catalog.ts"
import { commitSchema } from "./commitTable.ts"

export const storedVersion = (database: DatabaseSync): FormatVersion => {
  const columns = database.prepare(`PRAGMA table_info(${ownTable})`).all().map(({ name }) => name)
  if (columns.includes("version4")) return 4
  return columns.includes("version") ? 3 : columns.includes("format") ? 2 : 1
}

/** The statements that change the internal schema to version 2. Internal tables start with `ownTable`. */
const version2Schema: ReadonlyArray<string> = [
  `ALTER TABLE ${ownTable} ADD COLUMN format INTEGER DEFAULT 2`,
  `ALTER TABLE ${ownTable} ADD COLUMN outcomes TEXT`,
  `ALTER TABLE ${ownTable} ADD COLUMN unverified INTEGER`,
  ...commitSchema
]

export const callsChangedFunction = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some((token, at) => tokens[at + 1]?.word === "(" && changedFunctions.includes(unquoted(token)))

/**
 * The tables whose indexes may contain the result of one of the `changedFunctions`, directly or through a generated
 * column.
 */
const tablesToReindex = (database: DatabaseSync): ReadonlySet<string> =>
  new Set(
    database.prepare("SELECT tbl_name, sql FROM sqlite_schema WHERE rootpage > 0 AND sql NOT NULL ORDER BY name").all()
      .filter(({ sql }) => callsChangedFunction(tokensOf(String(sql)))).map(({ tbl_name }) => String(tbl_name))
  )

const reindex = (database: DatabaseSync, table: string): void => {
  try {
    database.exec(`REINDEX main.${quote(table)}`)
  } catch (error) {
    if (error instanceof Error && error.message.startsWith("non-deterministic")) {
      error.message = `an index of the table ${quote(table)} contains a value such as 'now': drop the index first`
    }
    throw error
  }
}

const upgradeTo2 = (database: DatabaseSync): void => {
  for (const sql of version2Schema) database.exec(sql)
  for (const table of tablesToReindex(database)) reindex(database, table)
  // Drop the temporary objects that version 1 accepted. They exist only on the nodes that have not restarted since
  // creating them.
  for (const { name, type } of database.prepare("SELECT name, type FROM sqlite_temp_schema").all()) {
    if (!String(name).startsWith("sqlite_")) database.exec(`DROP ${type} IF EXISTS temp.${quote(String(name))}`)
  }
}

/**
 * Adds a `NOT NULL` column without a default, which makes older writers fail. SQLite allows that only on an empty
 * table, so the rows are deleted and reinserted.
 */
const upgradeTo3 = (database: DatabaseSync): void => {
  const rows = database.prepare(`DELETE FROM ${ownTable} RETURNING *`).all().map((row) => Object.values(row))
  database.exec(`ALTER TABLE ${ownTable} ADD COLUMN version INTEGER NOT NULL`)
  for (const row of rows) database.prepare(`INSERT INTO ${ownTable} VALUES (${"?, ".repeat(row.length)}3)`).run(...row)
}

/** The `CHECK` makes version 3 writers fail, because they store 3 in the column `version`. */
const upgradeTo4 = (database: DatabaseSync): void =>
  database.exec(`UPDATE ${ownTable} SET version = 4;
    ALTER TABLE ${ownTable} ADD COLUMN version4 INTEGER
      CONSTRAINT "this database requires a newer @effect-raft/sql" CHECK (version <> 3)`)

/** Upgrades an older database. The caller provides the SQLite transaction and the functions of the new version. */
export const upgradeContent = (database: DatabaseSync, version: FormatVersion): void => {
  const stored = storedVersion(database)
  if (stored === 1) upgradeTo2(database)
  if (stored < 3 && version >= 3) upgradeTo3(database)
  if (version === 4) upgradeTo4(database)
}
