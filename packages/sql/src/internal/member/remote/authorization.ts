/** Authorization of the statements of remote clients. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { scan } from "../../statements/parsing/scanner.ts"
import { kindOf, type StatementKind } from "../../statements/parsing/statementKind.ts"
import { cursorOf, type RequestHead } from "../../statements/protocol/messages.ts"
import { denied } from "../../statements/protocol/rejections.ts"
import type { Rejection, Step } from "../../statements/protocol/statement.ts"

/** A statement that a remote client requests to run, as passed to an `Allowed` predicate. */
export interface Use {
  /** `read` changes nothing, `change` changes rows, and `schema` is everything else. */
  readonly kind: Exclude<StatementKind, "savepoint">
  /** The SQL of the statement, without its parameter values. */
  readonly sql: string
}

/** An authorization policy: the permitted statement kinds, or a predicate that is called for each statement. */
export type Allowed = ReadonlyArray<Use["kind"]> | ((use: Use) => boolean)

/** The statement that represents `Sql.withoutForeignKeys` in the policy check. */
const withoutKeys = { sql: "PRAGMA foreign_keys = OFF" }

/**
 * Whether a client may hold back other writers. A predicate checks only statements, so it cannot forbid reservations.
 */
export const mayReserve = (allowed: Allowed): boolean =>
  typeof allowed === "function" || allowed.some((kind) => kind !== "read")

/** Whether a client may poll for changes. A predicate policy always allows this. */
const mayWatch = (allowed: Allowed): boolean => typeof allowed === "function" || allowed.includes("read")

/** Whether the current request's errors may name the statements of other callers. */
export const SeesOtherStatements = Context.Reference<boolean>("@effect-raft/sql/SeesOtherStatements", {
  defaultValue: () => true
})

/** Whether the policy is certain to let a client read the whole schema. */
export const mayReadAll = (allowed: Allowed): boolean => typeof allowed !== "function" && allowed.includes("read")

/** Hides the statements of other callers from a client that may be unable to read the whole schema. */
export const withVisibility = <A>(request: Effect.Effect<A>, allowed: Allowed): Effect.Effect<A> =>
  mayReadAll(allowed) ? request : Effect.provideService(request, SeesOtherStatements, false)

/** The keywords that start a valid statement of the kind `schema`. */
const schemaKeyword = /^(?:alter|analyze|attach|begin|commit|create|detach|drop|end|pragma|reindex|vacuum)$/

/** Returns a hint if the first keyword is unknown. A typo makes the policy treat any statement as `schema`. */
const hintFor = (sql: string): string => {
  if (kindOf(sql) !== "schema") return ""
  for (const { word } of scan(sql)) {
    if (word !== ";") {
      return schemaKeyword.test(word)
        ? ""
        : " (its first keyword is unknown; check it for a typo or an invisible character)"
    }
  }
  return ""
}

/** Returns the rejection for the first forbidden statement, or undefined if all are allowed. */
export const rejectionOf = (
  allowed: Allowed,
  head: RequestHead,
  steps: ReadonlyArray<Pick<Step, "sql">>,
  judge = "the route"
): Rejection | undefined => {
  if (cursorOf(head) !== undefined && !mayWatch(allowed)) return denied(`${judge} does not allow reactive queries`)
  const ignoresKeys = "ignoresForeignKeys" in head && head.ignoresForeignKeys
  const isAllowed = ({ sql }: Pick<Step, "sql">): boolean => {
    const kind = kindOf(sql)
    if (kind === "savepoint") return true
    // Compare with `true`, so that a promise from an untyped predicate does not allow the statement.
    return typeof allowed === "function" ? allowed({ kind, sql }) === true : allowed.includes(kind)
  }
  const rejected = [...ignoresKeys ? [withoutKeys] : [], ...steps].find((step) => !isAllowed(step))
  if (rejected !== undefined) {
    return denied(`${judge} does not allow: ${rejected.sql.trim().slice(0, 300)}${hintFor(rejected.sql)}`)
  }
  // A request without a statement can still hold a view open, or write an entry.
  return typeof allowed !== "function" && allowed.length === 0 ? denied(`${judge} does not allow any SQL`) : undefined
}
