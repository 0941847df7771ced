/**
 * The files of a database, and damage in them that SQLite does not report by itself.
 */
import { existsSync, statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import * as WalCheck from "./walCheck.ts"

/** The journal of a database contains the newest transactions. */
export const journalOf = (database: string): string => `${database}-wal`

/** The process that writes to a database holds a lock on this file. */
export const lockOf = (database: string): string => `${database}-lock`

export interface Fault {
  readonly path: string
  readonly offset: number
  readonly detail: string
}

const sizeOf = (path: string): number => existsSync(path) ? statSync(path).size : 0

/** Returns why the journal cannot be used: SQLite would read only a part of it, or delete it. */
export const faultOfJournal = (path: string): Fault | undefined => {
  const journal = journalOf(path)
  if (sizeOf(path) === 0 && sizeOf(journal) > 0) {
    return { path: journal, offset: 0, detail: "there is a journal, but no database" }
  }
  const offset = WalCheck.examine(journal).damage
  return offset === undefined
    ? undefined
    : { path: journal, offset, detail: "a frame is damaged, and intact frames follow it" }
}

/** Reads the whole database and returns the first damaged pages, at most `most`. */
export const faultsOfPages = (database: DatabaseSync, path: string, most: number): ReadonlyArray<Fault> => {
  const faults: Array<Fault> = []
  try {
    const size = Number(database.prepare("PRAGMA page_size").get()?.["page_size"])
    for (const row of database.prepare(`PRAGMA integrity_check(${most})`).iterate()) {
      for (const detail of String(row["integrity_check"]).split("\n")) {
        if (detail === "ok" || detail.startsWith("***")) continue
        const page = /^(?:Tree \d+ page|Page) (\d+)/.exec(detail)?.[1] ?? 1
        faults.push({ path, offset: (Number(page) - 1) * size, detail })
      }
    }
  } catch (cause) {
    // SQLite stopped at a page that it needs to find others. Without an earlier message, that is the first page.
    if (faults.length === 0) faults.push({ path, offset: 0, detail: String(cause) })
  }
  // Some messages only repeat the consequences and name no page.
  const placed = faults.filter(({ offset }) => offset > 0)
  return placed.length > 0 ? placed : faults
}
