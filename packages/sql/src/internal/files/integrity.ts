/**
 * SQLite's integrity check, limited to the findings that only a corrupt file can cause.
 *
 * An intact database can fail the full check: a `CHECK` constraint, a generated column or an index expression may give
 * another result at another time or in another SQLite version. Every member would then declare its file corrupt.
 */
import type { DatabaseSync } from "node:sqlite"

/** `SQLITE_CORRUPT` and `SQLITE_NOTADB`. */
const corruptionCodes = [11, 26]

/** `SQLITE_CORRUPT_VTAB`, which an application can cause, and `SQLITE_IOERR_SHORT_READ`, from a truncated WAL. */
const [corruptVirtualTable, shortRead] = [267, 522] as const

/** The errors of an expression in an intact file: `SQLITE_ERROR` and `SQLITE_TOOBIG`. */
const expressionCodes = [1, 18]

/** The check stops after this many findings, harmless ones included. Findings about pages come first. */
const maxFindings = 10_000

const codeOf = (error: unknown): number => error instanceof Error && "errcode" in error ? Number(error.errcode) : 0

/** Whether SQLite reported that the file's content is invalid. */
export const isCorruption = (error: unknown): error is Error => {
  const code = codeOf(error)
  return code === shortRead || code !== corruptVirtualTable && corruptionCodes.includes(code & 0xff)
}

/**
 * The indexes that contain only stored values, of every row. Other indexes depend on SQL functions. Without `temp.`, an
 * application table could hide a pragma function.
 */
const plainIndexes = `SELECT i.name FROM sqlite_schema AS t, temp.pragma_index_list(t.name) AS i
  WHERE t.type = 'table' AND t.rootpage > 0 AND NOT i.partial AND NOT EXISTS (
    SELECT 1 FROM temp.pragma_index_xinfo(i.name) AS k
    WHERE k.cid = -2 OR k.cid IN (SELECT cid FROM temp.pragma_table_xinfo(t.name) WHERE hidden = 2))`

const pageFinding = /^\*\*\* in database main \*\*\*\n(.*)/
const indexFinding =
  /^(?:row \d+ (?:missing|values differ) from|wrong # of entries in|rowid not at end-of-record for row \d+ of) index (.*)$/s

/** SQLite reports misordered row IDs with the pages, but misordered keys of a `WITHOUT ROWID` table with the rows. */
const keyOrderFinding = /^row not in PRIMARY KEY order for /

/** `quick_check` examines all pages, but does not compare indexes with their tables. */
export type Check = "integrity_check" | "quick_check"

/** Yields the findings of one check. Returns false if an expression has ended it, after it has examined the pages. */
function* run(database: DatabaseSync, check: Check, argument: string): Generator<string, boolean> {
  const statement = database.prepare(`PRAGMA main.${check}(${argument})`)
  try {
    for (const row of statement.iterate()) yield String(row[check])
    return true
  } catch (error) {
    if (expressionCodes.includes(codeOf(error))) return false
    throw error
  }
}

/** Virtual tables come last, as in a check of the whole database. */
const quotedTables = "SELECT quote(name) AS name FROM sqlite_schema WHERE type = 'table' ORDER BY rootpage = 0"

/**
 * Yields SQLite's findings, possibly twice. A generated column may fail for a row that is older than the column, which
 * ends the check. Each table is then checked by itself, so that only the rest of that table is skipped.
 */
export function* findingsOf(database: DatabaseSync, check: Check, limit: number): Generator<string, void> {
  if (yield* run(database, check, String(limit))) return
  for (const { name } of database.prepare(quotedTables).all()) yield* run(database, check, String(name))
}

const firstFinding = (database: DatabaseSync, check: Check): string | undefined => {
  database.exec("PRAGMA ignore_check_constraints = ON")
  const indexes = new Set<unknown>(database.prepare(plainIndexes).all().map(({ name }) => name))
  for (const finding of findingsOf(database, check, maxFindings)) {
    const [, ofPage] = pageFinding.exec(finding) ?? []
    if (ofPage !== undefined) return ofPage
    if (keyOrderFinding.test(finding) || indexes.has(indexFinding.exec(finding)?.[1])) return finding
  }
  return undefined
}

/** Reads the whole database, and describes the first corruption. It cannot find a changed value that no index has. */
export const findCorruption = (database: DatabaseSync, check: Check = "integrity_check"): string | undefined => {
  try {
    return firstFinding(database, check)
  } catch (error) {
    if (isCorruption(error)) return error.message
    // An expression cannot be compiled, or a virtual table has failed after all pages were checked.
    if ([...expressionCodes, corruptVirtualTable].includes(codeOf(error))) return undefined
    throw error
  }
}

/**
 * Throws an error that `isCorruption` recognizes if a page is invalid. A copy can silently lose the rows of such a
 * page, and then be intact. It keeps an index that does not match its table, so a later check still finds that.
 */
export const assertPagesIntact = (database: DatabaseSync): void => {
  const finding = findCorruption(database, "quick_check")
  if (finding !== undefined) throw Object.assign(new Error(finding), { errcode: corruptionCodes[0] })
}
