/**
 * Rewrites the transactions within a SQL string. The whole string runs atomically, so a `BEGIN` and its `COMMIT` are
 * dropped, and a `BEGIN` and its `ROLLBACK` become a savepoint. Where such a transaction ends, this module adds
 * statements that reset the foreign key pragmas. An unmatched `BEGIN` is left in place, and the member rejects it.
 */
import type { Slot } from "../../statements/parsing/parameters.ts"
import { wellFormedPragmaOf } from "../../statements/parsing/pragma.ts"
import { nestingOf } from "../../statements/parsing/savepoints.ts"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import type { TransactionControl } from "../../statements/parsing/script.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { noOp } from "./harmlessPragmas.ts"
import { assignedTo, KeyPragmas, keysPragma, type Observed } from "./keyPragmas.ts"
import { violationCheck } from "./pendingViolations.ts"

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

/** Whether this module added the statement. Such a statement never supplies the string's result. */
export const isAdded = ({ sql }: Observed): boolean => sql.endsWith(mark)

const setsKeys = ({ sql }: Parsed): boolean =>
  assignedTo("foreign_keys", sql) !== undefined && wellFormedPragmaOf(tokensOf(sql)) !== undefined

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

export const withoutTransactions = (
  statements: ReadonlyArray<Parsed>,
  enclosing: Enclosing | undefined
): ReadonlyArray<Parsed> => {
  const ends = transactionsOf(statements)
  const { releases, rolledBack } = nestingOf(statements)
  if (ends.size === 0 && releases.size === 0 && rolledBack.size === 0) return statements
  const pragmas = new KeyPragmas(statements.some(({ sql }) => /foreign_keys/i.test(sql)) ? enclosing?.earlier() : [])
  const inheritsDeferral = pragmas.isDeferred
  const result: Array<Parsed> = []
  const emit = (statement: Parsed) => {
    result.push(statement)
    pragmas.observe(statement)
  }
  const add = (sql: string) => emit(plain(sql + mark))
  const endsDeferral = () => pragmas.isDeferred && !inheritsDeferral
  const restoreKeys = (beganOff: boolean) => {
    if (pragmas.intended.isOff && !beganOff) add(keysPragma(false))
  }
  // Turning deferral off discards pending violations, so `commit` checks for them first.
  // The member's own check is not enough, because it fails the enclosing transaction.
  const commit = (beganOff: boolean) => {
    if (endsDeferral()) {
      const mayViolate = pragmas.hasEnforcedWrite && enclosing?.ignoresForeignKeys !== true
      if (mayViolate) violationCheck(pragmas.intended.isOff).forEach(add)
      add("PRAGMA defer_foreign_keys = OFF")
    }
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
      open = { end, beganOff: pragmas.intended.isOff }
      if (statement.control === undefined) emit(statement)
      else if (statements[end]?.control === "rollback") emit(plain(`SAVEPOINT ${savepoint}`))
    } else if (at === open?.end) {
      if (statement.control === undefined) {
        emit(statement)
        restoreKeys(open.beganOff)
      } else if (statement.control === "rollback") rollBack()
      // Add nothing for a final `COMMIT`: the command's own commit checks the keys and resets the pragmas.
      else if (enclosing !== undefined || at < statements.length - 1) commit(open.beganOff)
      open = undefined
    } else {
      // SQLite ignores `foreign_keys` in a transaction. Drop the pragma if the string rolls it back, or if the
      // transaction began with keys off. Otherwise keep it, because it may protect rows from a cascade.
      const isIgnored = rolledBack.has(at) || open?.beganOff === true
      emit(isIgnored && setsKeys(statement) ? plain(noOp) : statement)
    }
  }
  // Add a no-op after a lone write. Alone, the write would run in autocommit mode, where the conflict clause `FAIL`
  // keeps the rows written before the failure.
  if (result.length === 1 && result.every(({ sql }) => kindOf(sql) === "change")) add(noOp)
  return result
}
