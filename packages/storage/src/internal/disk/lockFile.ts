/**
 * A lock file. The operating system releases the lock when the process exits.
 *
 * Node has no `flock`, but SQLite takes operating system file locks. This module therefore opens an empty database and
 * holds an exclusive transaction on it. The lock cannot become stale, unlike a PID file: a PID may be reused, or be
 * meaningless in another container. SQLite also tracks the locks of the current process, so two storages in one process
 * exclude each other too.
 *
 * On POSIX, a process loses its lock when it closes any other descriptor of the file. An application must therefore not
 * read or copy its own lock file while its node is running. Other processes can do so safely.
 */
import * as Realms from "effect-raft/shared/Realms"
import { accessSync, constants, existsSync, lstatSync, readlinkSync, realpathSync, statSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { codeOf, sqliteCodeOf } from "../errorCodes.ts"
import { createFile } from "./permissions.ts"

/**
 * Locks the file at `path` until the returned database is closed. Creates the file if it does not exist. Throws if it
 * cannot be locked.
 */
export const lockFile = (path: string): DatabaseSync => {
  try {
    createFile(path)
    return lockExisting(path)
  } catch (cause) {
    throw isBusy(cause) ? cause : withOsReason(path, cause)
  }
}

const lockExisting = (path: string): DatabaseSync => {
  const database = new DatabaseSync(path, { timeout: 0 })
  try {
    // Keep the journal in memory, so that it leaves no extra file. Set `user_version`, without committing, to check
    // that the file is writable: SQLite silently opens an unwritable file as read-only and takes no lock on it.
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE; PRAGMA user_version = 1")
    return database
  } catch (cause) {
    database.close()
    throw cause
  }
}

/** Replaces SQLite's generic error for an unwritable file with the operating system's reason. */
const withOsReason = (path: string, cause: unknown): unknown => {
  try {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK)
    return cause
  } catch (reason) {
    const owner = existsSync(path) ? statSync(path).uid : undefined
    const hasOtherOwner = owner !== undefined && owner !== process.getuid?.()
    if (!Realms.isError(reason) || !hasOtherOwner) return reason
    const ownership = `the file belongs to user ${owner}, and this process runs as user ${process.getuid?.()}`
    return Object.assign(new Error(`${reason.message}: ${ownership}`), { code: codeOf(reason) })
  }
}

/** The maximum number of symbolic links that Linux follows. */
const maxLinks = 40

/** Resolves all symbolic links, so that all paths to a file share one lock. The file need not exist yet. */
export const realPathOf = (path: string, links = maxLinks): string => {
  if (existsSync(path) || links === 0) return realpathSync(path)
  const directory = dirname(path)
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true) {
    return realPathOf(resolve(directory, readlinkSync(path)), links - 1)
  }
  return existsSync(directory) ? join(realpathSync(directory), basename(path)) : path
}

/** SQLITE_BUSY. */
const busy = 5

/** Whether the error means that the lock is already held. */
export const isBusy = (cause: unknown): boolean => sqliteCodeOf(cause) === busy

/** Whether a process has locked the file at `path`. Changes nothing. */
export const isLocked = (path: string): boolean => {
  if (!existsSync(path)) return false
  const database = new DatabaseSync(path, { readOnly: true, timeout: 0 })
  try {
    database.prepare("PRAGMA schema_version").get()
    return false
  } catch (cause) {
    return isBusy(cause)
  } finally {
    database.close()
  }
}
