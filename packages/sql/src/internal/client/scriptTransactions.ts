/**
 * Rewrites the transactions within a SQL string. The whole string runs atomically, so a `BEGIN` and its `COMMIT` are
 * dropped, and a `BEGIN` and its `ROLLBACK` become a savepoint. Where such a transaction ends, this module adds
 * statements that reset the foreign key pragmas. An unmatched `BEGIN` is left in place, and the member rejects it.
 */
import type { Slot } from "../parsing/parameters.ts"
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import type { TransactionControl } from "../parsing/script.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { noOp } from "./harmlessPragmas.ts"
import { assignedTo, KeyPragmas, type Observed } from "./keyPragmas.ts"

export interface Parsed {
  readonly sql: string
  readonly slots: ReadonlyArray<Slot>
  readonly control?: TransactionControl | undefined
}

/** The transaction or batch that contains a string. */
export interface Enclosing {
  /** Returns the statements that precede the string. */
  readonly earlier: () => ReadonlyArray<Observed>
  readonly ignoresForeignKeys: boolean
}

export const plain = (sql: string): Parsed => ({ sql, slots: [] })

const savepoint = "rolled_back_by_script"
const mark = " /* end of the string's transaction */"

/** Whether this module added the statement to reset a pragma. Such a statement never supplies the string's result. */
export const isAdded = ({ sql }: Observed): boolean => sql.endsWith(mark)

export const commitViolation = "FOREIGN KEY constraint failed: the database has a violation at a COMMIT in the string"

/**
 * Builds a query that fails if a deferred key is violated. `RAISE` works only in triggers, so the query passes the
 * message as an invalid JSON path, and `errors.ts` converts the error.
 */
const checkKeys = (
  areAllDeferred: boolean
): string => `SELECT json_extract(json_quote(child.name), '${commitViolation}')
    FROM sqlite_schema AS child CROSS JOIN pragma_foreign_key_check(child.name)
    WHERE child.type = 'table' AND child.sql LIKE '${areAllDeferred ? "%REFERENCES%" : "%INITIALLY%DEFERRED%"}'`

/** Maps the offset of each matched `BEGIN` to the offset of its `COMMIT` or `ROLLBACK`. */
const transactionsOf = (statements: ReadonlyArray<Parsed>): ReadonlyMap<number, number> => {
  const ends = new Map<number, number>()
  let begin: number | undefined
  for (const [at, { control }] of statements.entries()) {
    if (control === undefined) continue
    if (control !== "begin" && begin !== undefined) ends.set(begin, at)
    begin = control === "begin" ? at : undefined
  }
  return ends
}

interface Nesting {
  /** The offsets of the statements that the string itself rolls back. */
  readonly rolledBack: ReadonlySet<number>
  /** Maps the offset of each outermost `SAVEPOINT`, which starts a transaction, to the offset of its `RELEASE`. */
  readonly releases: ReadonlyMap<number, number>
}

const nestingOf = (statements: ReadonlyArray<Parsed>): Nesting => {
  const [rolledBack, releases] = [new Set<number>(), new Map<number, number>()]
  // The open savepoints. A `BEGIN` has no name.
  const open: Array<{ readonly name: string | undefined; readonly start: number; from: number }> = []
  for (const [at, { control, sql }] of statements.entries()) {
    if (control === undefined && kindOf(sql) !== "savepoint") continue
    const tokens = tokensOf(sql)
    const [verb, name] = [tokens[0]?.word, control === undefined ? unquoted(tokens.at(-1)) : undefined]
    if (verb === "begin" || verb === "savepoint") {
      open.push({ name, start: at, from: at })
      continue
    }
    const depth = open.findLastIndex((each) => each.name === name)
    const target = open[depth]
    if (target === undefined) continue
    if (verb === "rollback") { while (target.from < at) rolledBack.add(target.from++) }
    if (verb === "release" && depth === 0) releases.set(target.start, at)
    open.length = verb === "rollback" && name !== undefined ? depth + 1 : depth
  }
  return { releases, rolledBack }
}

export const withoutTransactions = (
  statements: ReadonlyArray<Parsed>,
  enclosing: Enclosing | undefined
): ReadonlyArray<Parsed> => {
  const [ends, { releases, rolledBack }] = [transactionsOf(statements), nestingOf(statements)]
  if (ends.size === 0 && releases.size === 0 && rolledBack.size === 0) return statements
  const pragmas = new KeyPragmas(statements.some(({ sql }) => /foreign_keys/i.test(sql)) ? enclosing?.earlier() : [])
  const inheritsDeferral = pragmas.isDeferred
  const lastReset = statements.findLastIndex(({ sql }) => assignedTo("defer_foreign_keys", sql) === false)
  const result: Array<Parsed> = []
  const emit = (statement: Parsed) => {
    result.push(statement)
    pragmas.observe(statement)
  }
  const add = (sql: string) => emit(plain(sql + mark))
  const endsDeferral = () => pragmas.isDeferred && !inheritsDeferral
  const restoreKeys = (beganOff: boolean) => {
    if (pragmas.isOff && !beganOff) add("PRAGMA foreign_keys = ON")
  }
  // Turning deferral off discards pending violations, so a commit checks them first, and a rollback restores them.
  const commit = (at: number, beganOff: boolean) => {
    const mayViolate = pragmas.hasEnforcedWrite && !beganOff && enclosing?.ignoresForeignKeys !== true
    if (mayViolate && (endsDeferral() || at < lastReset)) add(checkKeys(pragmas.isDeferred))
    if (endsDeferral() && (mayViolate || !pragmas.hasEnforcedWrite)) add("PRAGMA defer_foreign_keys = OFF")
    restoreKeys(beganOff)
  }
  const rollBack = () => {
    if (endsDeferral()) add("PRAGMA defer_foreign_keys = OFF")
    for (const verb of ["ROLLBACK TO", "RELEASE"]) emit(plain(`${verb} ${savepoint}`))
  }
  let open: { readonly end: number; readonly beganOff: boolean } | undefined
  for (const [at, statement] of statements.entries()) {
    const end = ends.get(at) ?? releases.get(at)
    if (end !== undefined) {
      open = { end, beganOff: pragmas.isOff }
      if (statement.control === undefined) emit(statement)
      else if (statements[end]?.control === "rollback") emit(plain(`SAVEPOINT ${savepoint}`))
    } else if (at === open?.end) {
      if (statement.control === undefined) {
        emit(statement)
        restoreKeys(open.beganOff)
      } else if (statement.control === "rollback") rollBack()
      // If nothing can follow, the command's own commit checks the keys and ends the pragmas.
      else if (enclosing !== undefined || at < statements.length - 1) commit(at, open.beganOff)
      open = undefined
    } else {
      // SQLite ignores `foreign_keys` in a transaction. It is kept only where it can protect rows from a cascade.
      const isIgnored = rolledBack.has(at) || open?.beganOff === true
      emit(isIgnored && assignedTo("foreign_keys", statement.sql) !== undefined ? plain(noOp) : statement)
    }
  }
  return result
}
