/**
 * Expands an application's SQL string into single statements with positional parameters.
 *
 * This runs in the client, so it works with members of any version, and a route's policy sees each statement.
 */
import { bind, bindsNothing, noValueFor, Numbering } from "../../statements/parsing/parameters.ts"
import { wellFormedPragmaOf } from "../../statements/parsing/pragma.ts"
import { textOf } from "../../statements/parsing/scanner.ts"
import { statementsOf, type Tokens, transactionControlOf } from "../../statements/parsing/script.ts"
import { memoize } from "../../statements/parsing/statementKind.ts"
import { noOp, replacementOf } from "./harmlessPragmas.ts"
import { type Enclosing, type Parsed, plain, withoutTransactions } from "./scriptTransactions.ts"

export interface Statement {
  readonly sql: string
  readonly params: ReadonlyArray<unknown>
}

/** Whether a statement binds nothing when it runs: `EXPLAIN` only compiles, and a module's arguments are plain text. */
const needsNoValues = ([first, second]: Tokens): boolean =>
  first?.word === "explain" || first?.word === "create" && second?.word === "virtual"

/** Returns the statements, or the number of values that the SQL needs if it can stay unchanged. */
const parse = (sql: string, hasParams: boolean): ReadonlyArray<Parsed> | number => {
  const numbering = new Numbering()
  const replacements = new Set<string>()
  // Ignore everything after a NUL, as SQLite does.
  const all = Array.from(statementsOf(sql.split("\0", 1)[0] ?? ""), (tokens): Parsed => {
    const pragma = wellFormedPragmaOf(tokens)
    const replacement = pragma && replacementOf(pragma)
    if (replacement !== undefined) replacements.add(replacement)
    if (replacement !== undefined) return plain(replacement)
    const parsed = hasParams || !needsNoValues(tokens) ? numbering.next(sql, tokens) : plain(textOf(sql, tokens))
    return { ...parsed, control: transactionControlOf(tokens) }
  })
  if (all.length === 1 && replacements.size === 0 && all[0]?.slots.every(({ name }) => name === undefined)) {
    return numbering.count
  }
  // `VACUUM` must be alone in its command, so pragmas that do nothing are dropped.
  const others = all.filter(({ sql }) => !replacements.has(sql))
  return others.length === 1 && others.every(({ sql }) => /^vacuum\b/i.test(sql)) ? others : all
}

const parseWithParams = memoize((sql) => parse(sql, true))
const parseWithoutParams = memoize((sql) => parse(sql, false))

/**
 * Whether the SQL may be empty, or contain several statements, a pragma, or named or numbered parameters. Cheaper than
 * parsing.
 */
const mayChange = (sql: string): boolean => /[;:@$]|\?\d/.test(sql) || /^\s*(?:--|\/\*|pragma|$)/i.test(sql)

/** Counts the question marks, including those in strings and comments. */
const countMarks = (sql: string): number => {
  let count = 0
  for (let at = sql.indexOf("?"); at >= 0; at = sql.indexOf("?", at + 1)) count++
  return count
}

/** Returns at least one statement, or an error message. */
export const expand = (
  sql: string,
  params: ReadonlyArray<unknown>,
  enclosing?: Enclosing
): ReadonlyArray<Statement> | string => {
  if (bindsNothing(sql, params)) return expand(sql, [], enclosing)
  if (!mayChange(sql) && countMarks(sql) <= params.length) return [{ sql, params }]
  const parsed = (params.length > 0 ? parseWithParams : parseWithoutParams)(sql)
  if (typeof parsed === "number") {
    return parsed > params.length ? noValueFor({ index: params.length, name: undefined }) : [{ sql, params }]
  }
  const valueOf = bind(parsed.flatMap(({ slots }) => slots), params)
  if (typeof valueOf === "string") return valueOf
  const statements = withoutTransactions(parsed, enclosing).map(({ slots, sql }) => ({
    sql,
    params: slots.map(valueOf)
  }))
  return statements.length === 0 ? [{ sql: noOp, params: [] }] : statements
}
