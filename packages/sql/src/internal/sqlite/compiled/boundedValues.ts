/** Decides whether small parameters can make a statement build a huge value, as in `zeroblob(?)`. */
import type { DatabaseSync } from "node:sqlite"
import { listAt, type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"

/** The functions that can return far more bytes than they get, and the offset of the argument that sets the size. */
const sizeArguments = { zeroblob: 0, randomblob: 0, printf: 0, format: 0, replace: 2, json_pretty: 1 }

/** A number below 10,000, or a short string without a `printf` width such as `%*d` or `%10000d`. */
const isSmallLiteral = ([token, more]: ReadonlyArray<Token>): boolean =>
  token !== undefined && more === undefined && /^(?:\d{1,4}|'[^]{0,200}')$/.test(token.word) &&
  !/%[^a-z]*(?:\*|\d{5})/.test(token.word)

const hasSmallSizes = (sql: string, name: string, argument: number): boolean =>
  tokensOf(sql).every((token, at, tokens) => {
    const isCall = tokens[at + 1]?.word === "(" && unquoted(token) === name
    const size = isCall ? listAt(tokens, at + 1).items[argument] : undefined
    return size === undefined || isSmallLiteral(size)
  })

/**
 * `sql` must be a query or DML. A call in its bytecode may come from a trigger, view, default, index or constraint, so
 * all calls of that function in the schema are checked too.
 */
export const hasBoundedValues = (database: DatabaseSync, sql: string): boolean => {
  const operands = database.prepare(`EXPLAIN ${sql}`).all().map(({ p4 }) => String(p4))
  return Object.entries(sizeArguments).every(([name, argument]) => {
    if (!operands.some((operand) => operand.startsWith(`${name}(`))) return true
    const definitions = database.prepare("SELECT sql FROM sqlite_schema WHERE sql LIKE ?").all(`%${name}%`)
    return [{ sql }, ...definitions].every((each) => hasSmallSizes(String(each.sql), name, argument))
  })
}
