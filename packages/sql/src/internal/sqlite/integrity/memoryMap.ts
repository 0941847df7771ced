/**
 * Maps a database file into memory for the integrity check, which looks up each row in each index. Without a mapping,
 * most lookups read a page, which can add up to 30 times the file.
 */
import { statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import { memoryLimit } from "./memoryLimit.ts"

/** A larger file may not stay in the page cache, and a page fault reads more from the disk than a lookup needs. */
const maxMemoryShare = 0.25

/**
 * Runs `check` with the file mapped, unless it has more than `maxBytes`. SQLite maps only the first 2 GiB.
 *
 * An I/O error or a concurrent truncation then kills the process with SIGBUS. Do not use it in a process that has other
 * work, or to diagnose a file that is suspected to be damaged.
 */
export const whileMapped = <A>(
  database: DatabaseSync,
  check: (database: DatabaseSync) => A,
  maxBytes: number = memoryLimit() * maxMemoryShare
): A => {
  const file = database.location()
  const bytes = file === null ? undefined : statSync(file, { throwIfNoEntry: false })?.size
  if (bytes === undefined || bytes > maxBytes) return check(database)
  database.exec(`PRAGMA main.mmap_size = ${bytes}`)
  try {
    return check(database)
  } finally {
    database.exec("PRAGMA main.mmap_size = 0")
  }
}
