/** What programs outside of the cluster may do with the database. */
import { kindOf, type StatementKind } from "../parsing/statementKind.ts"
import type { Refusal, Step } from "../protocol/statement.ts"
import type { Question } from "./messages.ts"

/** A statement that a program wants to run. */
export interface Use {
  /** `read` changes nothing, `change` changes rows, and `schema` is everything else. */
  readonly kind: Exclude<StatementKind, "savepoint">
  readonly sql: string
}

/** The kinds of statements that programs may run, or a function that is asked for each statement. */
export type Allowed = ReadonlyArray<Use["kind"]> | ((use: Use) => boolean)

/** SQLite's code for what is not permitted. */
const forbidden = 3

/** What `Sql.withoutForeignKeys` does. */
const withoutKeys = { sql: "PRAGMA foreign_keys = OFF" }

/** Returns why the statements may not run; undefined if they may. */
export const refusalOf = (
  allowed: Allowed,
  question: Question,
  steps: ReadonlyArray<Pick<Step, "sql">>
): Refusal | undefined => {
  const ignoresKeys = "ignoresForeignKeys" in question && question.ignoresForeignKeys
  const isAllowed = ({ sql }: Pick<Step, "sql">): boolean => {
    const kind = kindOf(sql)
    if (kind === "savepoint") return true
    // A function without types may return a promise, which allows nothing.
    return typeof allowed === "function" ? allowed({ kind, sql }) === true : allowed.includes(kind)
  }
  const refused = [...ignoresKeys ? [withoutKeys] : [], ...steps].find((step) => !isAllowed(step))
  return refused && { errcode: forbidden, message: `the route does not allow: ${refused.sql.trim().slice(0, 300)}` }
}
