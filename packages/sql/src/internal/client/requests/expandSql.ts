/**
 * Expands an application's SQL string into single statements with positional parameters.
 *
 * This runs in the client, so it works with members of any version, and a route's policy sees each statement.
 */
import { bind, bindsNothing, Numbering } from "../../statements/parsing/parameters.ts"
import { wellFormedPragmaOf } from "../../statements/parsing/pragma.ts"
import { textOf } from "../../statements/parsing/scanner.ts"
import { statementsOf, transactionControlOf } from "../../statements/parsing/script.ts"
import { memoize } from "../../statements/parsing/statementKind.ts"
import { noOp, replacementOf } from "./harmlessPragmas.ts"
import { type Enclosing, type Parsed, plain, withoutTransactions } from "./scriptTransactions.ts"

export interface Statement {
  readonly sql: string
  readonly params: ReadonlyArray<unknown>
}

const parse = (sql: string, hasParams: boolean): ReadonlyArray<Parsed> | "unchanged" => {
  const numbering = new Numbering()
  const replacements = new Set<string>()
  // Ignore everything after a NUL, as SQLite does.
  const all = Array.from(statementsOf(sql.split("\0", 1)[0] ?? ""), (tokens): Parsed => {
    const pragma = wellFormedPragmaOf(tokens)
    const replacement = pragma && replacementOf(pragma)
    if (replacement !== undefined) replacements.add(replacement)
    if (replacement !== undefined) return plain(replacement)
    const parsed = hasParams ? numbering.next(sql, tokens) : plain(textOf(sql, tokens))
    return { ...parsed, control: transactionControlOf(tokens) }
  })
  if (all.length === 1 && replacements.size === 0 && all[0]?.slots.every(({ name }) => name === undefined)) {
    return "unchanged"
  }
  // `VACUUM` must be alone in its command, so pragmas that do nothing are dropped.
  const others = all.filter(({ sql }) => !replacements.has(sql))
  return others.length === 1 && others.every(({ sql }) => /^vacuum\b/i.test(sql)) ? others : all
}

const parseWithParams = memoize((sql) => parse(sql, true))
const parseWithoutParams = memoize((sql) => parse(sql, false))

/** Whether the SQL may be empty, or contain several statements, a pragma or named parameters. Cheaper than parsing. */
const mayChange = (sql: string, hasParams: boolean): boolean =>
  sql.includes(";") || /^\s*(?:--|\/\*|pragma|$)/i.test(sql) || hasParams && /[:@$]/.test(sql)

/** Returns at least one statement, or an error message. */
export const expand = (
  sql: string,
  params: ReadonlyArray<unknown>,
  enclosing?: Enclosing
): ReadonlyArray<Statement> | string => {
  if (bindsNothing(sql, params)) return expand(sql, [], enclosing)
  const hasParams = params.length > 0
  const parsed = mayChange(sql, hasParams) ? (hasParams ? parseWithParams : parseWithoutParams)(sql) : "unchanged"
  if (parsed === "unchanged") return [{ sql, params }]
  const valueOf = bind(parsed.flatMap(({ slots }) => slots), params)
  if (typeof valueOf === "string") return valueOf
  const statements = withoutTransactions(parsed, enclosing).map(({ slots, sql }) => ({
    sql,
    params: slots.map(valueOf)
  }))
  return statements.length === 0 ? [{ sql: noOp, params: [] }] : statements
}
