/** Rewrites the statements of `sqlite3 .dump` that Node's SQLite cannot run as they are. */
import { tokensOf } from "./scanner.ts"

/** Node's SQLite has only `sqlite_stat1`, and `sqlite_sequence` cannot be created directly. */
const omitted = /^(?:INSERT INTO "?sqlite_stat[234]"? VALUES\(|CREATE TABLE IF NOT EXISTS sqlite_sequence\(name,seq\)$)/

const clearsCounters = /^DELETE FROM "?sqlite_sequence"?$/

/** Creates `sqlite_sequence`. A dump clears that table even if the last `AUTOINCREMENT` table was dropped. */
const createCounters = [
  "CREATE TABLE [dump: counters] (id INTEGER PRIMARY KEY AUTOINCREMENT)",
  "DROP TABLE [dump: counters]"
]

/** Some versions of `sqlite3` write infinity as `Inf`, which SQLite reads as a column name. */
const withInfinities = (sql: string): string => {
  if (!sql.startsWith("INSERT INTO ") || !/[(,-]Inf[,)]/.test(sql)) return sql
  const tokens = tokensOf(sql)
  if (tokens.some(({ word }) => ["select", "on", "returning", ";"].includes(word))) return sql
  let result = ""
  let done = 0
  for (const { end, start, word } of tokens.slice(tokens.findIndex(({ word }) => word === "values"))) {
    if (word === "inf") {
      result = `${result}${sql.slice(done, start)}9e999`
      done = end
    }
  }
  return result + sql.slice(done)
}

/** Returns the statements to run instead of one statement, which has no final semicolon. */
export const portable = (sql: string): ReadonlyArray<string> => {
  if (omitted.test(sql)) return []
  return clearsCounters.test(sql) ? [...createCounters, sql] : [withInfinities(sql)]
}
