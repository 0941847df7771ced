/** Predicts from a transaction's SQL which of its statements need foreign key enforcement. */
import { isOn, isOnInSqlite, pragmaOf } from "../../statements/parsing/pragma.ts"
import { Savepoints } from "../../statements/parsing/savepoints.ts"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { isDropTable, kindOf } from "../../statements/parsing/statementKind.ts"
import { digest, isDigestOfError } from "../../statements/protocol/resultDigest.ts"
import type { Request, Step } from "../../statements/protocol/statement.ts"

export type Observed = Pick<Step, "resultDigest" | "sql">

/** The value that a statement assigns to this pragma, if any. */
export const assignedTo = (name: "defer_foreign_keys" | "foreign_keys", sql: string): boolean | undefined => {
  const pragma = /foreign_keys/i.test(sql) ? pragmaOf(tokensOf(sql)) : undefined
  return pragma?.name === name && pragma.argument !== undefined ? isOn(pragma.argument) : undefined
}

export const isKeysOff = ({ sql }: Observed): boolean => assignedTo("foreign_keys", sql) === false

/**
 * Whether the SQL adds a column with both `REFERENCES` and `DEFAULT`. SQLite rejects that only while foreign keys are
 * on.
 */
const addsKeyWithDefault = (sql: string): boolean => {
  const words = kindOf(sql) === "schema" ? tokensOf(sql).map(({ word }) => word) : []
  return words[0] === "alter" && words.includes("references") && words.includes("default")
}

export const keysPragma = (isOff: boolean): string => `PRAGMA foreign_keys = ${isOff ? "OFF" : "ON"}`

/** The state of `PRAGMA foreign_keys`. Once it has been off, `DROP TABLE` does not cascade. */
interface Setting {
  readonly isOff: boolean
  readonly wasOff: boolean
}

export const isOffFor = ({ isOff, wasOff }: Setting, sql: string): boolean => isOff || wasOff && isDropTable(sql)

/** The state of the foreign key pragmas after the observed statements. */
export class KeyPragmas {
  readonly #savepoints = new Savepoints<Setting>()
  /** The setting that the application expects. A rollback to a savepoint restores it. */
  intended: Setting = { isOff: false, wasOff: false }
  /** The setting that members use. A rollback does not restore it. See `sqlite/semantics/foreignKeys.ts`. */
  applied: Setting = this.intended
  isDeferred = false
  hasEnforcedWrite = false

  constructor(statements: ReadonlyArray<Observed> = []) {
    for (const statement of statements) this.observe(statement)
  }

  /** Whether foreign keys would apply to this statement if it ran next. */
  enforces(sql: string): boolean {
    return !isOffFor(this.intended, sql) && (kindOf(sql) === "change" || isDropTable(sql) || addsKeyWithDefault(sql))
  }

  /** Returns the pragma that must precede a statement, if a rollback has changed the intended setting. */
  restoreBefore({ at, seed, sql }: Request): Request | undefined {
    const { isOff } = this.intended
    if (isOff === this.applied.isOff || kindOf(sql) === "savepoint") return undefined
    return { sql: keysPragma(isOff), params: [], form: "rows", bigints: false, at, seed: `${seed}.restore` }
  }

  observe({ resultDigest, sql }: Observed): void {
    this.hasEnforcedWrite ||= this.enforces(sql)
    if (isDigestOfError(resultDigest)) return
    const ended = this.#savepoints.observe({ sql }, this.intended)
    if (ended?.verb === "rollback") this.intended = ended.saved
    const hasKeys = assignedTo("foreign_keys", sql)
    if (hasKeys !== undefined) {
      this.intended = { isOff: !hasKeys, wasOff: this.intended.wasOff || !hasKeys }
      this.applied = { isOff: !hasKeys, wasOff: this.applied.wasOff || !hasKeys }
    }
    this.isDeferred = assignedTo("defer_foreign_keys", sql) ?? this.isDeferred
  }
}

/**
 * Whether foreign keys are off for all writes of these statements, as in a dump. Only then may a table get rows before
 * its parent table exists.
 */
export const turnsForeignKeysOff = (statements: ReadonlyArray<Observed>): boolean => {
  if (statements.length < 2 || !statements.some(isKeysOff)) return false
  const pragmas = new KeyPragmas()
  return statements.every((statement) => {
    const { sql } = statement
    pragmas.observe(statement)
    const readsPragma = kindOf(sql) === "read" && /foreign_keys/i.test(sql)
    return !pragmas.hasEnforcedWrite && (pragmas.intended.isOff || !readsPragma)
  })
}

/** Adds the pragmas of `restoreBefore` to a batch. They have a result digest, so the reply omits their results. */
export const withRestoredKeys = (requests: ReadonlyArray<Request>): ReadonlyArray<Step> => {
  if (requests.length < 2 || !requests.some(isKeysOff)) return requests
  const pragmas = new KeyPragmas()
  return requests.flatMap((request) => {
    const restore = pragmas.restoreBefore(request)
    const steps = restore === undefined ? [request] : [{ ...restore, resultDigest: digest({ rows: [] }) }, request]
    for (const step of steps) pragmas.observe(step)
    return steps
  })
}

/** Whether members would read `foreign_keys` as OFF although SQLite reads it as ON, as in `== ON` or `= 0x1`. */
export const isMisread = (step: Step): boolean =>
  kindOf(step.sql) === "schema" && isKeysOff(step) && !isDigestOfError(step.resultDigest) &&
  isOnInSqlite(tokensOf(step.sql))
