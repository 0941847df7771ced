/**
 * Keeps other processes away from files that a program has beside its node. The operating system releases the lock when
 * the process ends.
 *
 * @since 0.1.0
 */
import type { DatabaseSync } from "node:sqlite"
import * as LockFile from "./internal/disk/lockFile.ts"

/**
 * Locks the file at `path` until the returned database is closed. Creates the file if it does not exist. Throws if it
 * cannot be locked.
 *
 * On POSIX a process loses its lock when it closes any other descriptor of the file. So leave the file alone.
 *
 * @category constructors
 * @since 0.1.0
 */
export const lock = (path: string): DatabaseSync => LockFile.lockFile(path)

/**
 * Whether `lock` has failed because someone else has the lock.
 *
 * @category guards
 * @since 0.1.0
 */
export const isBusy = (cause: unknown): boolean => LockFile.isBusy(cause)
