/**
 * The checks that a member applies to a command before logging it. They leave the semantics of logged commands
 * unchanged, so they need no new format version.
 *
 * Some checks depend on the data. For those, the member adds an assertion to the command: a statement that must succeed
 * and return no rows. If the assertion fails, every member aborts the command with a conflict. `explain` converts that
 * conflict to the check's error. An assertion is atomic with its command, so a concurrent write cannot invalidate it.
 */
import { foreignKeyFailed } from "../../client/errors/errors.ts"
import { assignedTo, isKeysOff, isMisread, isOffFor, KeyPragmas } from "../../client/requests/keyPragmas.ts"
import { pendingViolation, violationCheck } from "../../client/requests/pendingViolations.ts"
import { ownTable, reservedDenial } from "../../sqlite/determinism/authorizer.ts"
import { internalSources, localReadDenial } from "../../sqlite/determinism/unreportedReads.ts"
import { addsInexactColumn, inexactDefaultDenial } from "../../sqlite/integrity/inexactDefault.ts"
import { cascades } from "../../sqlite/semantics/foreignKeys.ts"
import { counterDenial, counterIn, explainsWrite } from "../../sqlite/semantics/textRules.ts"
import { hasSideEffects, hasWord, plainInsertTarget } from "../../statements/parsing/plainInsert.ts"
import { isOnInSqlite, pragmaOf } from "../../statements/parsing/pragma.ts"
import { nestingOf } from "../../statements/parsing/savepoints.ts"
import { finalNameOf, literal, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { isDropTable, kindOf } from "../../statements/parsing/statementKind.ts"
import { denied } from "../../statements/protocol/rejections.ts"
import { digest, isDigestOfError } from "../../statements/protocol/resultDigest.ts"
import type { Command, Rejection, Reply, Step } from "../../statements/protocol/statement.ts"
import { rejectionAt } from "../../statements/protocol/statementLabel.ts"

/** Whether a foreign key's parent or a table's new name is reserved. The authorizer sees neither name. */
const usesReservedName = ({ sql }: Step): boolean =>
  kindOf(sql) === "schema" && tokensOf(sql).some((token, at, tokens) => {
    const before = tokens[at - 1]?.word
    const isTable = before === "references" || before === "to" && tokens[at - 2]?.word === "rename"
    return isTable && unquoted(token).startsWith(ownTable)
  })

/**
 * Rejects a read of a node-local table. Also rejects a vertical tab between tokens: SQLite can skip it as whitespace
 * but the scanner does not, so it would defeat the other checks. A transaction runs this check before each statement.
 */
export const statementRejectionOf = ({ sql }: Step): Rejection | undefined => {
  if (sql.includes("\v") && hasWord(sql, "\v")) {
    return denied("unsupported syntax: replace the vertical tab with a space")
  }
  const denial = localReadDenial(sql)
  return denial === undefined ? undefined : denied(denial)
}

/** The counter function that a command calls, if the command is a standalone statement. */
const standaloneCounter = (steps: ReadonlyArray<Step>): string | undefined => {
  const [first] = steps
  return first !== undefined && steps.length === 1 && first.resultDigest === undefined
    ? counterIn(first.sql)
    : undefined
}

/**
 * Rejects two kinds of schema change that could make a later apply fail on every member: using a reserved name (as in a
 * foreign key to an internal table), and adding a default that corrupts indexes.
 */
export const definitionRejectionOf = (step: Step): Rejection | undefined => {
  if (usesReservedName(step)) return denied(reservedDenial)
  const isInexact = kindOf(step.sql) === "schema" && addsInexactColumn(step.sql)
  return isInexact ? denied(inexactDefaultDenial) : undefined
}

const misread = denied("unsupported syntax: use PRAGMA foreign_keys = ON")

/**
 * Applies the checks above to a command. Also rejects a misread pragma, and a standalone statement that calls
 * `last_insert_rowid()` or `changes()` in a CTE.
 */
export const rejectionOf = ({ steps }: Command): Rejection | undefined => {
  for (const step of steps) {
    const rejection = statementRejectionOf(step) ?? (isMisread(step) ? misread : definitionRejectionOf(step))
    if (rejection !== undefined) return rejectionAt(step, rejection)
  }
  const counter = standaloneCounter(steps)
  return counter === undefined ? undefined : { errcode: 1, message: counterDenial(counter) }
}

/** The comments that identify the assertions in a conflict. */
const violationTag = `/* ${ownTable}: violation */`
const nameTag = `/* ${ownTable}: name */`
const dropTag = `/* ${ownTable}: drop */`

const errors = new Map<string, Rejection>([
  [violationTag, { errcode: foreignKeyFailed, message: pendingViolation }],
  [dropTag, {
    errcode: foreignKeyFailed,
    message: "FOREIGN KEY constraint failed: DROP TABLE would leave orphan rows, because it cannot cascade after a "
      + "rolled-back PRAGMA foreign_keys = OFF. Drop the table in a separate transaction"
  }],
  [
    nameTag,
    denied(
      "PRAGMA foreign_keys = OFF cannot stop a cascade to a table whose name may have non-ASCII capital letters. "
        + "Wrap the migrator or the transaction in Sql.withoutForeignKeys"
    )
  ]
])

/** Builds the assertion that no row refers to the table that a `DROP TABLE` statement has dropped. */
const orphansOfDrop = (sql: string): string => {
  const name = literal(finalNameOf(sql))
  return `${dropTag} SELECT 1 FROM sqlite_schema AS child CROSS JOIN pragma_foreign_key_list(child.name) AS key
    CROSS JOIN pragma_foreign_key_check(child.name) AS orphan
    WHERE child.type = 'table' AND key."table" = ${name} COLLATE NOCASE AND orphan.fkid = key.id LIMIT 1`
}

/** Whether the text has a letter that JavaScript converts to lower case and SQLite does not. */
const hasCapital = (text: string): boolean => /(?![A-Z])\p{Changes_When_Lowercased}/u.test(text)

/**
 * The letters that `hasCapital` detects. They take 4 KB, which is too much to repeat for each table. Per-table
 * assertions use `capitalRanges`, a shorter pattern that also matches some other letters.
 */
let capitals: string | undefined
const allCapitals = (): string =>
  capitals ??= Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code)).filter(hasCapital).join("")
const capitalRanges = "À-ÞĀ-ΫϏ-ЯѠ-ՖႠ-ჍᎠ-Ᏽ\u1c89-ⳲꙀ-\ua7f5Ａ-Ｚ\u{10400}-\u{1e921}"

/**
 * If a table's name has a non-ASCII capital letter, `sqlite/semantics/foreignKeys.ts` cannot suppress cascades to that
 * table. This builds the assertion that no such table has a cascading foreign key.
 */
const unrecognizedNames = (insertTarget: string | undefined): string =>
  insertTarget === undefined
    ? `${nameTag} ${cascades} AND child.name GLOB '*[${allCapitals()}]*' LIMIT 1`
    : `${nameTag} ${cascades} AND child.name GLOB '*[${capitalRanges}]*' LIMIT ${hasSideEffects(insertTarget)}`

/** Whether members or SQLite read the SQL as `defer_foreign_keys = OFF`. */
const endsDeferral = (sql: string): boolean => {
  const isDeferred = assignedTo("defer_foreign_keys", sql)
  if (isDeferred === undefined) return false
  return !isDeferred || !isOnInSqlite(tokensOf(sql))
}

const turnsPragmaOff = (step: Step): boolean =>
  kindOf(step.sql) === "schema" && (isKeysOff(step) || endsDeferral(step.sql))

export const assertionOf = (sql: string): Step => ({
  sql,
  params: [],
  form: "values",
  bigints: false,
  at: 0,
  seed: "",
  resultDigest: digest({ rows: [] })
})

/** Tracks the foreign key pragmas through a command, and inserts the assertions that the command needs. */
class Enforcement {
  readonly pragmas = new KeyPragmas()
  /** Whether a write has run with foreign keys on since the last check for pending violations. */
  #mayHaveViolation = false
  /**
   * Whether an `unrecognizedNames` assertion already covers all writes. Otherwise, only plain inserts into
   * `#checkedTargets` are covered.
   */
  #areNamesChecked = false
  readonly #checkedTargets = new Set<string>()

  /** Returns the next statement together with its assertions. */
  guard(step: Step): ReadonlyArray<Step> {
    const { resultDigest, sql } = step
    const { applied, intended } = this.pragmas
    const kind = kindOf(sql)
    const hasFailed = isDigestOfError(resultDigest)
    if (kind === "read" || kind === "savepoint") return [step]
    if (kind === "schema" && pragmaOf(tokensOf(sql)) !== undefined) {
      return endsDeferral(sql) && !hasFailed ? [...this.#checkViolations(), step] : [step]
    }
    const changesRows = kind === "change" || isDropTable(sql)
    if (!changesRows) {
      this.#areNamesChecked &&= !hasCapital(sql)
      this.#checkedTargets.clear()
    }
    if (!isOffFor(applied, sql)) {
      this.#mayHaveViolation ||= changesRows
      return [step]
    }
    const skipsCascade = !applied.isOff && !intended.wasOff && !hasFailed
    const after = skipsCascade ? [assertionOf(orphansOfDrop(sql))] : []
    return [...this.#checkViolations(), ...changesRows ? this.#checkNames(sql) : [], step, ...after]
  }

  #checkViolations(): ReadonlyArray<Step> {
    if (!this.#mayHaveViolation) return []
    this.#mayHaveViolation = false
    return violationCheck(this.pragmas.applied.isOff).map((sql) => assertionOf(`${violationTag} ${sql}`))
  }

  #checkNames(sql: string): ReadonlyArray<Step> {
    const target = plainInsertTarget(sql)
    // For `DROP TABLE`, members find cascades by the dropped table's name, so only that name matters.
    const isSafe = isDropTable(sql) ? !hasCapital(sql) : target !== undefined && this.#checkedTargets.has(target)
    if (isSafe || this.#areNamesChecked) return []
    if (target === undefined) this.#areNamesChecked = true
    else this.#checkedTargets.add(target)
    return [assertionOf(unrecognizedNames(target))]
  }
}

/** Adds assertions that abort the command if a foreign key pragma would hide a violation or fail to stop a cascade. */
export const withAssertions = (command: Command): Command => {
  const { id, ignoresForeignKeys, isChecked, steps } = command
  if (ignoresForeignKeys || !steps.some(turnsPragmaOff)) return command
  const enforcement = new Enforcement()
  const { rolledBack } = nestingOf(steps)
  const extended = steps.flatMap((step, at) => {
    // A rollback restores the rows and the pending violations, so the statements that it undoes need no assertion.
    const guarded = rolledBack.has(at) ? [step] : enforcement.guard(step)
    enforcement.pragmas.observe(step)
    return guarded
  })
  // Base 0 makes members validate every result.
  return { id, ignoresForeignKeys, isChecked, base: 0, steps: extended }
}

/**
 * Sets base 0 if every member must run and validate every statement. Members would otherwise skip an `EXPLAIN` that
 * resets `changes()`. For internal tables, see `OpenTransaction.readsInternals`.
 */
export const withValidation = (command: Command): Command => {
  const { base, id, ignoresForeignKeys, isChecked, steps } = command
  const isNeeded = base > 0 && steps.some(({ sql }) => explainsWrite(sql) || internalSources(sql).length > 0)
  return isNeeded ? { id, ignoresForeignKeys, isChecked, base: 0, steps } : command
}

/** Converts the conflict of a failed assertion to its error. */
export const explain = (reply: Reply): Reply => {
  if (!("conflict" in reply)) return reply
  for (const [tag, rejection] of errors) if (reply.conflict.startsWith(tag)) return { rejection }
  return reply
}
