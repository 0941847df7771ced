/** Separates the errors that all nodes get from those of one machine. After one of those, a node must not go on. */
import type { DatabaseSync } from "node:sqlite"
import { hasNoRowIdLeft, largestRowId } from "../database/catalog.ts"
import type { Refusal } from "../protocol/statement.ts"

/** SQLite's codes for "not authorized" and for "not permitted". Effect takes the first one for a wrong password. */
const [unauthorized, forbidden] = [23, 3] as const

/** The codes of errors that only this machine has, such as a full disk. */
const ofMachine = new Set([5, 6, 7, 8, 9, 10, 11, 13, 14, 15, 26])

/** SQLite has one code for a full disk, and for a table with `AUTOINCREMENT` that has no row id left. */
const full = 13

/**
 * Virtual tables say "corrupt" and "locked" by codes of their own. These come from the program: the index of a search
 * has other words than its table, or a statement changes a table while it reads it.
 */
const ofModule = new Set([267, 518])

/** What is known of the statement that has failed. */
export interface Circumstances {
  /** Why the statement was not permitted. */
  readonly obstacle: string | undefined
  /** The tables that it may change. */
  readonly changed: ReadonlySet<string>
}

/** Describes an error that every node gets. Throws the others. */
export const refusalOf = (error: unknown, database: DatabaseSync, known: Circumstances): Refusal => {
  if (!(error instanceof Error) || "code" in error && error.code === "ERR_INVALID_STATE") throw error
  const { message } = error
  // What a function throws has no code, and neither has a value that does not fit.
  if (!("errcode" in error) || typeof error.errcode !== "number") return { errcode: 1, message }
  const { errcode } = error
  if (errcode === unauthorized) return { errcode: forbidden, message: known.obstacle ?? message }
  if (errcode === full && hasNoRowIdLeft(database, known.changed)) {
    return { errcode: 1, message: `a table with AUTOINCREMENT has had the row id ${largestRowId}, and has none left` }
  }
  if (ofMachine.has(errcode & 0xff) && !ofModule.has(errcode)) throw error
  return { errcode, message }
}
