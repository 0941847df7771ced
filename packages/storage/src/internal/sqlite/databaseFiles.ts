/** The files of a SQLite database, and checks for corruption that SQLite does not report by itself. */
import { existsSync, statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import * as WalCheck from "./walCheck.ts"

/** SQLite's write-ahead log, which contains the latest transactions. */
export const walFileOf = (database: string): string => `${database}-wal`

/** The process that writes to a database holds a lock on this file. */
export const lockOf = (database: string): string => `${database}-lock`

export interface Corruption {
  readonly path: string
  readonly offset: number
  readonly detail: string
}

const sizeOf = (path: string): number => existsSync(path) ? statSync(path).size : 0

/** Detects a WAL file that SQLite would silently truncate or delete. */
export const findWalCorruption = (path: string): Corruption | undefined => {
  const walFile = walFileOf(path)
  if (sizeOf(path) === 0 && sizeOf(walFile) > 0) {
    return { path: walFile, offset: 0, detail: "found a WAL file but no database" }
  }
  const offset = WalCheck.examine(walFile).damage
  return offset === undefined
    ? undefined
    : { path: walFile, offset, detail: "a corrupt frame is followed by intact frames" }
}

/** Reads the whole database and returns up to `limit` corrupt pages. */
export const findCorruptPages = (database: DatabaseSync, path: string, limit: number): ReadonlyArray<Corruption> => {
  const found: Array<Corruption> = []
  try {
    const size = Number(database.prepare("PRAGMA page_size").get()?.["page_size"])
    for (const row of database.prepare(`PRAGMA integrity_check(${limit})`).iterate()) {
      for (const detail of String(row["integrity_check"]).split("\n")) {
        if (detail === "ok" || detail.startsWith("***")) continue
        const page = /^(?:Tree \d+ page|Page) (\d+)/.exec(detail)?.[1] ?? 1
        found.push({ path, offset: (Number(page) - 1) * size, detail })
      }
    }
  } catch (cause) {
    // SQLite aborts the check at a corrupt page that links to other pages. An abort before the first result means that
    // the database's first page is corrupt.
    if (found.length === 0) found.push({ path, offset: 0, detail: String(cause) })
  }
  // Prefer messages with a page number. Other messages describe side effects of the same corruption.
  const located = found.filter(({ offset }) => offset > 0)
  return located.length > 0 ? located : found
}
