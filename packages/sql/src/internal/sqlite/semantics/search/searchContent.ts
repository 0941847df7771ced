/**
 * Makes FTS5 tables with the `content` option deterministic, even if an index is stale. No outcome may depend on the
 * queries and rolled-back work that a member has run since its last restart.
 */
import type { DatabaseSync } from "node:sqlite"
import { errcodeOf } from "../../../statements/errcode.ts"
import { quote } from "../../../statements/parsing/scanner.ts"
import type { Rejection } from "../../../statements/protocol/statement.ts"
import { isDeterministic } from "../../determinism/errorClassification.ts"
import { assertPagesIntact } from "../../integrity/integrity.ts"
import { atomically, type Connection, undo } from "../atomicWrite.ts"

/**
 * Rolls back to an empty savepoint, which changes no data.
 *
 * - Before a commit, that resets the count of unflushed rows. FTS5 carries rows without words over to its next segment,
 *   and with `contentless_delete` the count decides when segments merge.
 * - After a `DROP`, it reconnects the virtual tables. A cached query on a dropped content table fails with another
 *   message than a new one.
 */
export const clearCaches = (connection: Connection): void => atomically(connection, () => connection.control(undo))

/** `SQLITE_CORRUPT`. */
const corrupt = 11

/** `SQLITE_CORRUPT_VTAB`. */
const mismatch = 267

/** `ORDER BY rank` runs a nested statement, which reports a stale index with the code of a corrupt file. */
export const mayBeStaleRank = (error: unknown): boolean => errcodeOf(error) === corrupt

export const staleRank: Rejection = { errcode: mismatch, message: "database disk image is malformed" }

/**
 * Rolls back, because SQLite allows no write after `SQLITE_CORRUPT`. Throws if the file really is corrupt, because the
 * statement may then succeed on other members.
 */
export const confirmStaleRank = (database: DatabaseSync): void => {
  if (database.isTransaction) database.exec("ROLLBACK")
  try {
    assertPagesIntact(database)
  } finally {
    database.exec("PRAGMA ignore_check_constraints = OFF")
  }
}

export const ifContentless = "If it is contentless, use 'delete-all' and insert its rows again"
const advice = "A full-text index may not match its content. "
  + `For an index f, run INSERT INTO f (f) VALUES ('rebuild'). ${ifContentless}`

/**
 * Adds advice to the error of a stale index. If a function such as `highlight` has found no content row, FTS5 keeps
 * that message for the next statement that opens the table, so an empty search consumes it.
 */
export const afterFailure = (
  { rows }: Connection,
  tables: () => ReadonlyArray<string>,
  error: Rejection
): Rejection => {
  if (error.errcode !== mismatch || tables().length === 0) return error
  for (const table of tables()) {
    try {
      rows(`SELECT 1 FROM main.${quote(table)}('""')`)
    } catch (cause) {
      if (!isDeterministic(cause)) throw cause
    }
  }
  return { ...error, message: `${error.message}. ${advice}` }
}
