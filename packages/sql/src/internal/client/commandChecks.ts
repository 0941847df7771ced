/**
 * The checks that a member applies to a command before logging it. They leave the semantics of logged commands
 * unchanged, so they need no new format version.
 *
 * A check that depends on the data is an assertion: a query that is added to the command with the digest of an empty
 * result. If the query returns a row, every member aborts the command with a conflict, which `explain` then converts to
 * the check's error. An assertion is atomic with its command, so a concurrent write cannot invalidate it.
 */
import { ownTable, reservedDenial } from "../determinism/authorizer.ts"
import { isOn, pragmaOf } from "../parsing/pragma.ts"
import { scan, tokensOf, unquoted } from "../parsing/scanner.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { digest, isDigestOfError } from "../protocol/resultDigest.ts"
import type { Command, Rejection, Reply, Step } from "../protocol/statement.ts"
import { forbidden } from "../remote/authorization.ts"
import { cascades } from "../semantics/foreignKeys.ts"
import { isDropTable } from "../semantics/textRules.ts"
import { keysSetBy } from "./expandSql.ts"

/** The authorizer sees neither the parent of a foreign key nor a table's new name. */
const usesReservedName = ({ sql }: Step): boolean =>
  kindOf(sql) === "schema" && tokensOf(sql).some((token, at, tokens) => {
    const before = tokens[at - 1]?.word
    const isTable = before === "references" || before === "to" && tokens[at - 2]?.word === "rename"
    return isTable && unquoted(token).startsWith(ownTable)
  })

/**
 * Rejects a command that uses a reserved name. A foreign key to an internal table could make every later apply fail.
 */
export const rejectionOf = ({ steps }: Command): Rejection | undefined =>
  steps.some(usesReservedName) ? { errcode: forbidden, message: reservedDenial } : undefined

/** The comments that identify the assertions in a conflict. */
const [violationTag, nameTag] = [`/* ${ownTable}: violation */`, `/* ${ownTable}: name */`]

/** `SQLITE_CONSTRAINT_FOREIGNKEY`. */
const foreignKeyFailed = 787

const errors = new Map<string, Rejection>([
  [violationTag, {
    errcode: foreignKeyFailed,
    message: "FOREIGN KEY constraint failed: a table with deferred keys has a violation before a write under "
      + "PRAGMA foreign_keys = OFF. Resolve the violation first, or use Sql.withoutForeignKeys"
  }],
  [nameTag, {
    errcode: forbidden,
    message:
      "PRAGMA foreign_keys = OFF cannot stop a cascade to a table whose name may have non-ASCII capital letters. "
      + "Wrap the migrator or the transaction in Sql.withoutForeignKeys"
  }]
])

/** An unenforced write resets SQLite's count of deferred violations, so there must be none before it. */
const violations = (
  areAllDeferred: boolean
): string => `${violationTag} SELECT 1 FROM sqlite_schema AS child CROSS JOIN pragma_foreign_key_check(child.name)
  WHERE child.type = 'table' ${areAllDeferred ? "" : "AND child.sql LIKE '%INITIALLY%DEFERRED%'"} LIMIT 1`

/** A superset of the letters that JavaScript converts to lower case and SQLite does not. */
const capitals = "[À-ÞĀ-ΫϏ-ЯѠ-ՖႠ-ჍᎠ-Ᏽ\u1c89-ⳲꙀ-\ua7f5Ａ-Ｚ\u{10400}-\u{1e921}]"

/** `semantics/foreignKeys.ts` does not recognize the cascading actions on tables with these letters. */
const unrecognizedNames = `${nameTag} ${cascades} AND child.name GLOB '*${capitals}*' LIMIT 1`

/** Follows the foreign key pragmas through a command, as `semantics/foreignKeys.ts` does when it is applied. */
class Enforcement {
  #isOff = false
  #wasOff = false
  #isDeferred = false
  /** Whether an enforced write has run at all, under `defer_foreign_keys`, and since the last assertion. */
  #hasWritten = false
  #hasDeferredAll = false
  #mayHaveViolation = false
  #areNamesChecked = false

  /** Returns the assertions that must precede the next statement. */
  assertionsBefore({ resultDigest, sql }: Step): ReadonlyArray<string> {
    const kind = kindOf(sql)
    if (kind === "read") return []
    if (kind === "savepoint") {
      // A rollback can bring back violations and tables.
      if (![...scan(sql)].some(({ word }) => word === "rollback")) return []
      this.#mayHaveViolation = this.#hasWritten
      this.#areNamesChecked = false
      return []
    }
    const pragma = kind === "schema" ? pragmaOf(tokensOf(sql)) : undefined
    if (pragma === undefined) return this.#beforeWrite(sql)
    if (isDigestOfError(resultDigest)) return []
    if (pragma.name === "defer_foreign_keys") this.#isDeferred = isOn(pragma.argument ?? "")
    if (pragma.name === "foreign_keys") this.#isOff = !isOn(pragma.argument ?? "")
    this.#wasOff ||= this.#isOff
    return []
  }

  #beforeWrite(sql: string): ReadonlyArray<string> {
    const changesRows = kindOf(sql) === "change" || isDropTable(sql)
    const assertions: Array<string> = []
    if (this.#isOff || this.#wasOff && isDropTable(sql)) {
      if (this.#mayHaveViolation) assertions.push(violations(this.#hasDeferredAll))
      if (changesRows && !this.#areNamesChecked) assertions.push(unrecognizedNames)
      this.#mayHaveViolation = false
      this.#areNamesChecked ||= changesRows
    } else if (changesRows) {
      this.#mayHaveViolation = this.#hasWritten = true
      this.#hasDeferredAll ||= this.#isDeferred
    }
    if (!changesRows && /\P{ASCII}/u.test(sql)) this.#areNamesChecked = false
    return assertions
  }
}

const assertionOf = (sql: string): Step => ({
  sql,
  params: [],
  form: "values",
  bigints: false,
  at: 0,
  seed: "",
  resultDigest: digest({ rows: [] })
})

/** Adds assertions against the cases in which `PRAGMA foreign_keys = OFF` would hide a violation or delete rows. */
export const withAssertions = (command: Command): Command => {
  const { id, ignoresForeignKeys, isChecked, steps } = command
  if (ignoresForeignKeys || !steps.some((step) => kindOf(step.sql) === "schema" && keysSetBy(step) === false)) {
    return command
  }
  const enforcement = new Enforcement()
  const extended = steps.flatMap((step) => [...enforcement.assertionsBefore(step).map(assertionOf), step])
  // Base 0 makes members validate every result.
  return { id, ignoresForeignKeys, isChecked, base: 0, steps: extended }
}

/** Converts the conflict of a failed assertion to its error. */
export const explain = (reply: Reply): Reply => {
  if (!("conflict" in reply)) return reply
  for (const [tag, rejection] of errors) if (reply.conflict.startsWith(tag)) return { rejection }
  return reply
}
