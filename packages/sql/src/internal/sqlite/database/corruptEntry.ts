/**
 * Decides whether a log entry that fails with `SQLITE_CORRUPT` may fail on every member.
 *
 * SQLite can make an index disagree with its table on a healthy disk, for example if an indexed expression changes its
 * value. A rebuild then reproduces the error, and members that all discard their files have no source to rebuild from.
 * The writer therefore keeps its file and suspends the failing entry: see `workers/stuckApply.ts`. The error never
 * becomes the entry's outcome, because other members may have applied the entry.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { errcodeOf } from "../../statements/errcode.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { findCorruption } from "../integrity/integrity.ts"
import { busyTimeout, targetOf } from "../stores/fileStore.ts"

/** `SQLITE_CORRUPT`. */
const corrupt = 11

const inspect = <A>(file: string, read: (database: DatabaseSync) => A): A => {
  using database = new DatabaseSync(file, { readOnly: true, timeout: busyTimeout })
  return read(database)
}

const diskIdOf = (database: DatabaseSync): string =>
  String(database.prepare(`SELECT log FROM ${ownTable} WHERE id = 0`).get()?.["log"])

const recordOf = (file: string): string => `${targetOf(file)}-raft-failed`

const fieldsOf = (record: string): ReadonlyArray<string> =>
  existsSync(record) ? readFileSync(record, "utf8").split(" ") : []

/** Removes the record of a failed entry if the database has applied a later entry. */
export const removeObsoleteRecord = (file: string, applied: number): void => {
  try {
    const record = recordOf(file)
    if (applied > Number(fieldsOf(record)[0])) rmSync(record)
  } catch {
    // An obsolete record is harmless.
  }
}

/**
 * Returns true if the file passes the integrity check, or if the node has already rebuilt the file because of this
 * entry or a later entry of the same log. Otherwise records the entry's index and the log's disk ID,
 * and the caller must rebuild the file.
 */
export const mayFailEverywhere = (error: Error, file: string, index: number): boolean => {
  if ((errcodeOf(error) & 0xff) !== corrupt) return false
  try {
    // Losing this record costs only one more rebuild, so it needs no fsync.
    const record = recordOf(file)
    const diskId = inspect(file, diskIdOf)
    const [failedIndex, failedDiskId] = fieldsOf(record)
    const hasRebuilt = failedDiskId === diskId && index <= Number(failedIndex)
    if (hasRebuilt || inspect(file, findCorruption) === undefined) return true
    writeFileSync(record, `${index} ${diskId}`, { mode: 0o600 })
  } catch {
    // A file that cannot be checked is rebuilt.
  }
  return false
}
