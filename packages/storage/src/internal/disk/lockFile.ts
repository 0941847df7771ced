/**
 * A lock file. The operating system releases the lock when the process ends.
 *
 * Node has no `flock`, but SQLite locks files through the operating system. The lock is an exclusive transaction on an
 * empty database that never ends. It cannot become stale, unlike a file with a process id, which may be reused or may
 * mean nothing in another container. SQLite also knows which files its own process has locked, so two storages in one
 * process exclude each other too.
 *
 * On POSIX a process loses its lock when it closes any other descriptor of the file. So a program must not copy or read
 * the lock file of its own storage while a node is running. Other processes may.
 */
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
    throw isBusy(cause) ? cause : explained(path, cause)
  }
}

const lockExisting = (path: string): DatabaseSync => {
  const database = new DatabaseSync(path, { timeout: 0 })
  try {
    // With a journal in memory, no other file is left behind. SQLite opens a file that it cannot write to for reading,
    // and then an exclusive transaction excludes nobody. Only a change shows this. It is never written.
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE; PRAGMA user_version = 1")
    return database
  } catch (cause) {
    database.close()
    throw cause
  }
}

/** SQLite says only that it cannot open or write a file. The operating system says why. */
const explained = (path: string, cause: unknown): unknown => {
  try {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK)
    return cause
  } catch (reason) {
    const owner = existsSync(path) ? statSync(path).uid : undefined
    const isOthers = owner !== undefined && owner !== process.getuid?.()
    if (!(reason instanceof Error) || !isOthers) return reason
    const whose = `the file belongs to user ${owner}, and this process runs as user ${process.getuid?.()}`
    return Object.assign(new Error(`${reason.message}: ${whose}`), { code: codeOf(reason) })
  }
}

/** Linux follows no more symbolic links than this. */
const maxLinks = 40

/**
 * The path behind all symbolic links, also if the file does not exist yet. Different paths to one file must lead to one
 * lock.
 */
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

/** Whether the error means that someone else has the lock. */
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
