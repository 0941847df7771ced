/**
 * The checks that a member applies to a command before logging it. They leave the semantics of logged commands
 * unchanged, so they need no new format version.
 *
 * A check that depends on the data is an assertion: a query that is added to the command with the digest of an empty
 * result. If the query returns a row, every member aborts the command with a conflict, which `explain` then converts to
 * the check's error. An assertion is atomic with its command, so a concurrent write cannot invalidate it.
 */
import { ownTable, reservedDenial } from "../determinism/authorizer.ts"
import { addsInexactColumn, inexactDefaultDenial } from "../files/inexactDefault.ts"
import { isOn, pragmaOf } from "../parsing/pragma.ts"
import { scan, textOf, tokensOf, unquoted } from "../parsing/scanner.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { digest, isDigestOfError } from "../protocol/resultDigest.ts"
import type { Command, Rejection, Reply, Step } from "../protocol/statement.ts"
import { forbidden } from "../remote/authorization.ts"
import { cascades } from "../semantics/foreignKeys.ts"
import { isDropTable } from "../semantics/textRules.ts"
import { foreignKeyFailed } from "./errors.ts"
import { keysSetBy } from "./expandSql.ts"
import { assignedTo } from "./keyPragmas.ts"

/** The authorizer sees neither the parent of a foreign key nor a table's new name. */
const usesReservedName = ({ sql }: Step): boolean =>
  kindOf(sql) === "schema" && tokensOf(sql).some((token, at, tokens) => {
    const before = tokens[at - 1]?.word
    const isTable = before === "references" || before === "to" && tokens[at - 2]?.word === "rename"
    return isTable && unquoted(token).startsWith(ownTable)
  })

/**
 * Rejects two kinds of schema change that could make a later apply fail on every member: using a reserved name (as in a
 * foreign key to an internal table), and adding a default that corrupts indexes.
 */
export const rejectionOf = ({ steps }: Command): Rejection | undefined => {
  if (steps.some(usesReservedName)) return { errcode: forbidden, message: reservedDenial }
  const isInexact = steps.some(({ sql }) => kindOf(sql) === "schema" && addsInexactColumn(sql))
  return isInexact ? { errcode: forbidden, message: inexactDefaultDenial } : undefined
}

/** The comments that identify the assertions in a conflict. */
const [violationTag, nameTag] = [`/* ${ownTable}: violation */`, `/* ${ownTable}: name */`]

const errors = new Map<string, Rejection>([
  [violationTag, {
    errcode: foreignKeyFailed,
    message: "FOREIGN KEY constraint failed: a table with deferred keys has a violation before a write under "
      + "PRAGMA foreign_keys = OFF, or at PRAGMA defer_foreign_keys = OFF. "
      + "Resolve the violation first, or use Sql.withoutForeignKeys"
  }],
  [nameTag, {
    errcode: forbidden,
    message:
      "PRAGMA foreign_keys = OFF cannot stop a cascade to a table whose name may have non-ASCII capital letters. "
      + "Wrap the migrator or the transaction in Sql.withoutForeignKeys"
  }]
])

const hasWord = (sql: string, ...words: ReadonlyArray<string>): boolean => {
  for (const { word } of scan(sql)) if (words.some((each) => each === word)) return true
  return false
}

/** The table of an `INSERT` without a conflict clause or an update, if its name is simple and unqualified. */
export const plainInsertTarget = (sql: string): string | undefined => {
  const [first, second, table, next] = scan(sql)
  if (first?.word !== "insert" || second?.word !== "into" || table === undefined || next === undefined) return undefined
  const isPlain = /^[\w"`[\]]+$/.test(textOf(sql, [table])) && next.word !== "." && !hasWord(sql, "update")
  return isPlain ? unquoted(table) : undefined
}

/**
 * Builds a SQL condition. It is true if a plain insert into one of `tables` may change other rows, or if a
 * `sqlite_schema` row of those tables satisfies `alternative`.
 */
export const hasSideEffects = (
  tables: Iterable<string>,
  alternative = "0"
): string => `EXISTS (SELECT 1 FROM sqlite_schema WHERE lower(tbl_name) IN ('${[...tables].join("', '")}')
    AND (type = 'trigger' OR sql LIKE '%CONFLICT%REPLACE%' OR ${alternative}))`

/**
 * Builds the assertion that no deferred foreign key is violated. It precedes an unenforced write (a write under
 * `foreign_keys = OFF`) and `defer_foreign_keys = OFF`, which both reset
 * SQLite's count of violations. If the earlier, enforced writes were all plain
 * inserts, `targets` lists their tables. If those inserts cannot violate a deferred key, the assertion passes even if
 * the database already had orphan rows.
 */
const violations = (areAllDeferred: boolean, targets: Iterable<string> | undefined): string => {
  const isDeferred = `sql LIKE '${areAllDeferred ? "%REFERENCES%" : "%INITIALLY%DEFERRED%"}'`
  return `${violationTag} SELECT 1 FROM sqlite_schema AS child CROSS JOIN pragma_foreign_key_check(child.name)
    WHERE child.type = 'table' AND child.${isDeferred}
    LIMIT ${targets === undefined ? 1 : hasSideEffects(targets, isDeferred)}`
}

/** Whether the text has a letter that JavaScript converts to lower case and SQLite does not. */
const hasCapital = (text: string): boolean => /(?![A-Z])\p{Changes_When_Lowercased}/u.test(text)

/**
 * The letters that `hasCapital` detects. They take 4 KB, so assertions that are repeated for each table use
 * `capitalRanges`, a superset that is shorter to write.
 */
let capitals: string | undefined
const allCapitals = (): string =>
  capitals ??= Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code)).filter(hasCapital).join("")
const capitalRanges = "À-ÞĀ-ΫϏ-ЯѠ-ՖႠ-ჍᎠ-Ᏽ\u1c89-ⳲꙀ-\ua7f5Ａ-Ｚ\u{10400}-\u{1e921}"

/**
 * `semantics/foreignKeys.ts` does not recognize the cascading actions on a table whose name contains one of these
 * letters. This builds the assertion that there is no such action.
 */
const unrecognizedNames = (insertTarget: string | undefined): string =>
  insertTarget === undefined
    ? `${nameTag} ${cascades} AND child.name GLOB '*[${allCapitals()}]*' LIMIT 1`
    : `${nameTag} ${cascades} AND child.name GLOB '*[${capitalRanges}]*' LIMIT ${hasSideEffects([insertTarget])}`

/** SQLite truncates a number to one byte, so it may read a value above 255 as OFF. */
const endsDeferral = (sql: string): boolean => {
  const isDeferred = assignedTo("defer_foreign_keys", sql)
  return isDeferred === false || isDeferred === true && Number(pragmaOf(tokensOf(sql))?.argument) > 255
}

const isRollback = (step: Step | undefined): boolean =>
  step !== undefined && kindOf(step.sql) === "savepoint" && tokensOf(step.sql)[0]?.word === "rollback" &&
  !isDigestOfError(step.resultDigest)

const turnsPragmaOff = (step: Step): boolean =>
  kindOf(step.sql) === "schema" && (keysSetBy(step) === false || endsDeferral(step.sql))

/** Follows the foreign key pragmas through a command, as `semantics/foreignKeys.ts` does when it is applied. */
class Enforcement {
  #isOff = false
  #wasOff = false
  #isDeferred = false
  /**
   * Whether an enforced write has run. The next two fields record whether one has run under `defer_foreign_keys`, and
   * whether one has run since the last assertion.
   */
  #hasWritten = false
  #hasDeferredAll = false
  #mayHaveViolation = false
  /** The tables of the enforced writes since the last assertion, if all were plain inserts. */
  #targets: Set<string> | undefined = new Set()
  /**
   * Whether an `unrecognizedNames` assertion already covers all writes. Otherwise, only plain inserts into
   * `#checkedTargets` are covered.
   */
  #areNamesChecked = false
  readonly #checkedTargets = new Set<string>()

  /** Returns the assertions that must precede a statement. `next` is the statement after it. */
  assertionsBefore({ resultDigest, sql }: Step, next: Step | undefined): ReadonlyArray<string> {
    const kind = kindOf(sql)
    if (kind === "read") return []
    if (kind === "savepoint") {
      // A rollback can bring back violations and tables.
      if (!hasWord(sql, "rollback")) return []
      this.#mayHaveViolation = this.#hasWritten
      if (this.#hasWritten) this.#targets = undefined
      this.#areNamesChecked = false
      this.#checkedTargets.clear()
      return []
    }
    const pragma = kind === "schema" ? pragmaOf(tokensOf(sql)) : undefined
    if (pragma === undefined) return this.#beforeWrite(sql)
    if (isDigestOfError(resultDigest)) return []
    if (pragma.name === "defer_foreign_keys") this.#isDeferred = isOn(pragma.argument ?? "")
    if (pragma.name === "foreign_keys") this.#isOff = !isOn(pragma.argument ?? "")
    this.#wasOff ||= this.#isOff
    // A rollback restores the violations that the pragma has discarded.
    return endsDeferral(sql) && !isRollback(next) ? this.#beforeDiscard() : []
  }

  /** Returns the assertions that must precede a statement that discards SQLite's pending violations. */
  #beforeDiscard(): ReadonlyArray<string> {
    const assertions = this.#mayHaveViolation ? [violations(this.#hasDeferredAll, this.#targets)] : []
    this.#mayHaveViolation = false
    this.#targets = new Set()
    return assertions
  }

  #beforeWrite(sql: string): ReadonlyArray<string> {
    const changesRows = kindOf(sql) === "change" || isDropTable(sql)
    const assertions: Array<string> = []
    const target = plainInsertTarget(sql)
    if (this.#isOff || this.#wasOff && isDropTable(sql)) {
      assertions.push(...this.#beforeDiscard())
      // The cascades of `DROP TABLE` are also recognized by the name of the parent.
      const isSafe = isDropTable(sql) ? !hasCapital(sql) : target !== undefined && this.#checkedTargets.has(target)
      if (changesRows && !isSafe && !this.#areNamesChecked) {
        assertions.push(unrecognizedNames(target))
        if (target === undefined) this.#areNamesChecked = true
        else this.#checkedTargets.add(target)
      }
    } else if (changesRows) {
      this.#mayHaveViolation = this.#hasWritten = true
      this.#hasDeferredAll ||= this.#isDeferred
      this.#targets = target === undefined ? undefined : this.#targets?.add(target)
    } else if (this.#mayHaveViolation && hasWord(sql, "drop", "rename")) {
      // After a drop or a rename, the schema may lack the triggers and keys that applied to the earlier inserts.
      this.#targets = undefined
    }
    if (!changesRows) {
      this.#areNamesChecked &&= !hasCapital(sql)
      this.#checkedTargets.clear()
    }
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

/** Adds assertions against the cases in which a foreign key pragma would hide a violation or delete rows. */
export const withAssertions = (command: Command): Command => {
  const { id, ignoresForeignKeys, isChecked, steps } = command
  if (ignoresForeignKeys || !steps.some(turnsPragmaOff)) return command
  const enforcement = new Enforcement()
  const extended = steps.flatMap((
    step,
    at
  ) => [...enforcement.assertionsBefore(step, steps[at + 1]).map(assertionOf), step])
  // Base 0 makes members validate every result.
  return { id, ignoresForeignKeys, isChecked, base: 0, steps: extended }
}

/** Converts the conflict of a failed assertion to its error. */
export const explain = (reply: Reply): Reply => {
  if (!("conflict" in reply)) return reply
  for (const [tag, rejection] of errors) if (reply.conflict.startsWith(tag)) return { rejection }
  return reply
}
