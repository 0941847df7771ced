/**
 * The check that a transaction has no pending foreign key violation.
 *
 * SQLite counts deferred violations, and fails a commit unless the count is zero. `defer_foreign_keys = OFF` resets
 * that count, and so does each write under the emulated `foreign_keys = OFF`. This check must precede every such reset.
 *
 * SQL cannot read the count directly. So the check drops a one-row probe table that has a deferred key. SQLite deletes
 * the row first only if the count is nonzero (see `sqlite3FkDropTable`), and `changes()` shows that deletion. A nonzero
 * count can be outdated, for example after a renamed table replaces a dropped parent. The check therefore confirms the
 * violation by scanning the database.
 */
import { keysPragma } from "./keyPragmas.ts"

export const pendingViolation = "FOREIGN KEY constraint failed: a deferred violation is pending at a COMMIT in a " +
  "string, at PRAGMA defer_foreign_keys = OFF, or before a write under PRAGMA foreign_keys = OFF. " +
  "Resolve the violation first, or use Sql.withoutForeignKeys"

const saved = "[key check: changes]"
const probe = "[key check: probe]"

/** The check's statements. Its tables have no row IDs, so `last_insert_rowid()` keeps its value. */
const statements = [
  "SAVEPOINT key_check",
  `CREATE TABLE ${saved} (n PRIMARY KEY) WITHOUT ROWID`,
  `INSERT INTO ${saved} VALUES (changes())`,
  `CREATE TABLE ${probe} (id PRIMARY KEY, n REFERENCES ${saved} DEFERRABLE INITIALLY DEFERRED) WITHOUT ROWID`,
  `INSERT INTO ${probe} VALUES (0, NULL)`,
  `DROP TABLE ${probe}`,
  // `RAISE` works only in triggers, so the message is passed as an invalid JSON path. `errors.ts` converts the error.
  `SELECT json_extract(fkid, '${pendingViolation}') FROM pragma_foreign_key_check LIMIT changes()`,
  // A rollback does not restore `changes()`. To reset it to its saved value n, this statement writes n rows.
  `WITH RECURSIVE copies (n) AS (SELECT n FROM ${saved} UNION ALL SELECT n - 1 FROM copies WHERE n > 1)
    REPLACE INTO ${saved} SELECT 0 FROM copies WHERE n > 0`,
  "ROLLBACK TO key_check",
  "RELEASE key_check"
]

/**
 * Returns statements that fail if a violation is pending, and otherwise have no effect and no rows. If foreign keys are
 * off, the check turns them on temporarily, because its own writes would reset the count.
 */
export const violationCheck = (isOff: boolean): ReadonlyArray<string> =>
  isOff ? [keysPragma(false), ...statements, keysPragma(true)] : statements
