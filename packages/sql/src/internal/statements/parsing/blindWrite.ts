/** Recognizes a blind write: one that returns no value of a row that another statement has written. */
import { hasWord, plainInsertTarget } from "./plainInsert.ts"
import { scan, type Token, unquoted } from "./scanner.ts"
import { kindOf, memoize } from "./statementKind.ts"

/** These functions report on the connection's earlier statements. */
const counters = new Set(["changes", "last_insert_rowid", "total_changes"])

const hasPair = (sql: string, matches: (token: Token, next: string | undefined) => boolean): boolean =>
  [...scan(sql)].some((token, at, tokens) => matches(token, tokens[at + 1]?.word))

const callsCounter = (sql: string): boolean =>
  hasPair(sql, (token, next) => next === "(" && counters.has(unquoted(token)))

/** `x IN orders` reads a table without the word `SELECT`. */
const hasSubquery = (sql: string): boolean =>
  hasPair(sql, ({ word }, next) => word === "select" || word === "in" && next !== "(")

/** Whether it is a plain insert of given values, which returns at most its own rows. */
export const isBlindInsert = memoize((sql) =>
  plainInsertTarget(sql) !== undefined && !hasSubquery(sql) && !callsCounter(sql)
)

export const isBlindWrite = memoize((sql) =>
  isBlindInsert(sql) || kindOf(sql) === "change" && !hasWord(sql, "returning") && !callsCounter(sql)
)
