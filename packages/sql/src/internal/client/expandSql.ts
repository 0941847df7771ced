/**
 * Expands an application's SQL string into single statements with positional parameters.
 *
 * This runs in the client, so it works with members of any version, and a route's policy sees each statement.
 */
import { bind, Numbering, type Slot } from "../parsing/parameters.ts"
import { isOn, pragmaOf } from "../parsing/pragma.ts"
import { textOf, tokensOf } from "../parsing/scanner.ts"
import { statementsOf, type TransactionControl, transactionControlOf } from "../parsing/script.ts"
import { memoize } from "../parsing/statementKind.ts"
import { noOp, replacementOf } from "./harmlessPragmas.ts"

export interface Statement {
  readonly sql: string
  readonly params: ReadonlyArray<unknown>
}

interface Parsed {
  readonly sql: string
  readonly slots: ReadonlyArray<Slot>
  readonly control?: TransactionControl | undefined
}

const savepoint = "rolled_back_by_script"
const plain = (sql: string): Parsed => ({ sql, slots: [] })

/**
 * The statements of one SQL string always run atomically, so a `BEGIN` and its `COMMIT` are dropped, and a `BEGIN` and
 * its `ROLLBACK` become a savepoint. An unmatched `BEGIN` is left in place, and the member rejects it.
 */
const withoutTransactions = (statements: ReadonlyArray<Parsed>): ReadonlyArray<Parsed> => {
  const replaced = new Map<Parsed, ReadonlyArray<string>>()
  let begin: Parsed | undefined
  for (const statement of statements) {
    const { control } = statement
    if (control === "begin") begin = statement
    if (begin === undefined || control === undefined || control === "begin") continue
    replaced.set(begin, control === "commit" ? [] : [`SAVEPOINT ${savepoint}`])
    replaced.set(statement, control === "commit" ? [] : [`ROLLBACK TO ${savepoint}`, `RELEASE ${savepoint}`])
    begin = undefined
  }
  return statements.flatMap((statement) => replaced.get(statement)?.map(plain) ?? [statement])
}

const parse = (sql: string, hasParams: boolean): ReadonlyArray<Parsed> | "unchanged" => {
  const numbering = new Numbering()
  let isReplaced = false
  // SQLite stops reading at a NUL.
  const all = Array.from(statementsOf(sql.split("\0", 1)[0] ?? ""), (tokens): Parsed => {
    const pragma = pragmaOf(tokens)
    const replacement = pragma && replacementOf(pragma)
    isReplaced ||= replacement !== undefined
    if (replacement !== undefined) return plain(replacement)
    const parsed = hasParams ? numbering.next(sql, tokens) : plain(textOf(sql, tokens))
    return { ...parsed, control: transactionControlOf(tokens) }
  })
  if (all.length === 1 && !isReplaced && all[0]?.slots.every(({ name }) => name === undefined)) return "unchanged"
  const statements = withoutTransactions(all)
  return statements.length === 0 ? [plain(noOp)] : statements
}

const [parseWithParams, parseWithoutParams] = [memoize((sql) => parse(sql, true)), memoize((sql) => parse(sql, false))]

/** Whether the SQL may have several statements or none, a pragma, or named parameters. Cheaper than parsing it. */
const mayChange = (sql: string, hasParams: boolean): boolean =>
  sql.includes(";") || /^\s*(?:--|\/\*|pragma|$)/i.test(sql) || hasParams && /[:@$]/.test(sql)

/** Returns at least one statement, or an error message. */
export const expand = (sql: string, params: ReadonlyArray<unknown>): ReadonlyArray<Statement> | string => {
  const hasParams = params.length > 0
  const parsed = mayChange(sql, hasParams) ? (hasParams ? parseWithParams : parseWithoutParams)(sql) : "unchanged"
  if (parsed === "unchanged") return [{ sql, params }]
  const valueOf = bind(parsed.flatMap(({ slots }) => slots), params)
  return typeof valueOf === "string" ? valueOf : parsed.map(({ slots, sql }) => ({ sql, params: slots.map(valueOf) }))
}

/** The value that a statement assigns to `PRAGMA foreign_keys`, if any. */
export const keysSetBy = ({ sql }: Pick<Statement, "sql">): boolean | undefined => {
  const pragma = /foreign_keys/i.test(sql) ? pragmaOf(tokensOf(sql)) : undefined
  return pragma?.name === "foreign_keys" && pragma.argument !== undefined ? isOn(pragma.argument) : undefined
}

/**
 * Whether foreign keys are off for all of these statements, as in a dump. Only then may a table get rows before its
 * parent table exists.
 */
export const turnsForeignKeysOff = (statements: ReadonlyArray<Pick<Statement, "sql">>): boolean =>
  statements.length > 1 &&
  statements.slice(0, -1).every((each, at) => at === 0 ? keysSetBy(each) === false : !keysSetBy(each))
