/** Predicts from a transaction's SQL which of its statements need foreign key enforcement. */
import { isOn, pragmaOf } from "../parsing/pragma.ts"
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { isDigestOfError } from "../protocol/resultDigest.ts"
import type { Step } from "../protocol/statement.ts"
import { isDropTable } from "../semantics/textRules.ts"

export type Observed = Pick<Step, "resultDigest" | "sql">

/** The value that a statement assigns to this pragma, if any. */
export const assignedTo = (name: "defer_foreign_keys" | "foreign_keys", sql: string): boolean | undefined => {
  const pragma = /foreign_keys/i.test(sql) ? pragmaOf(tokensOf(sql)) : undefined
  return pragma?.name === name && pragma.argument !== undefined ? isOn(pragma.argument) : undefined
}

/** SQLite rejects such a column only while foreign keys are on. */
const addsKeyWithDefault = (sql: string): boolean => {
  const words = kindOf(sql) === "schema" ? tokensOf(sql).map(({ word }) => word) : []
  return words[0] === "alter" && words.includes("references") && words.includes("default")
}

/** The foreign key pragmas after the observed statements. Mirrors `semantics/foreignKeys.ts`. */
export class KeyPragmas {
  isOff = false
  wasOff = false
  isDeferred = false
  hasEnforcedWrite = false

  constructor(statements: ReadonlyArray<Observed> = []) {
    for (const statement of statements) this.observe(statement)
  }

  /** Whether the SQL, as the next statement, is a write to which foreign keys apply. */
  enforces(sql: string): boolean {
    return !this.isOff && (kindOf(sql) === "change" || (isDropTable(sql) ? !this.wasOff : addsKeyWithDefault(sql)))
  }

  observe({ resultDigest, sql }: Observed): void {
    this.hasEnforcedWrite ||= this.enforces(sql)
    if (isDigestOfError(resultDigest)) return
    this.isOff = !(assignedTo("foreign_keys", sql) ?? !this.isOff)
    this.wasOff ||= this.isOff
    this.isDeferred = assignedTo("defer_foreign_keys", sql) ?? this.isDeferred
  }
}

/**
 * Whether foreign keys are off for all writes of these statements, as in a dump. Only then may a table get rows before
 * its parent table exists.
 */
export const turnsForeignKeysOff = (statements: ReadonlyArray<Observed>): boolean => {
  if (statements.length < 2 || !statements.some(({ sql }) => assignedTo("foreign_keys", sql) === false)) return false
  const pragmas = new KeyPragmas()
  return statements.every((statement) => {
    const { sql } = statement
    pragmas.observe(statement)
    const readsPragma = kindOf(sql) === "read" && /foreign_keys/i.test(sql)
    return !pragmas.hasEnforcedWrite && (pragmas.isOff || !readsPragma)
  })
}

const savepointOf = (verb: "rollback" | "savepoint", sql: string): string | undefined => {
  const tokens = kindOf(sql) === "savepoint" ? tokensOf(sql) : []
  return tokens[0]?.word === verb ? unquoted(tokens.at(-1)) : undefined
}

/**
 * If `sql` rolls back to a savepoint, returns the pragma that restores `foreign_keys` to its value at that savepoint.
 * Returns undefined if the value has not changed since.
 */
export const restoringPragma = (earlier: ReadonlyArray<Observed>, sql: string): string | undefined => {
  const name = savepointOf("rollback", sql)
  if (name === undefined) return undefined
  const start = earlier.findLastIndex((step) => savepointOf("savepoint", step.sql) === name)
  if (start < 0 || earlier.slice(start).every((step) => assignedTo("foreign_keys", step.sql) === undefined)) {
    return undefined
  }
  const { isOff } = new KeyPragmas(earlier.slice(0, start))
  return isOff === new KeyPragmas(earlier).isOff ? undefined : `PRAGMA foreign_keys = ${isOff ? "OFF" : "ON"}`
}
