/** The record of a write that a transaction's callback made outside the transaction. */
import * as Text from "effect-raft/shared/Text"
import * as Deferred from "effect/Deferred"
import type { SqlError } from "effect/sql"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import { appends, changedTableOf, deletes, isIdempotent, overwrites } from "../../statements/parsing/writeShape.ts"
import type { Request, ResultSet } from "../../statements/protocol/statement.ts"

/** A statement that changes a table. */
export interface Change {
  readonly request: Request
  readonly table: string
  readonly kind: "append" | "overwrite" | "delete" | "other"
  readonly isIdempotent: boolean
}

/** How many statements an attempt has run in its transaction, and how it ended. */
export interface Course {
  statements: number
  hasThrown: boolean
}

/** Where a write first appeared: its attempt, and its position among the writes of all attempts. */
export interface Place {
  readonly attempt: Course
  /** The number of the attempt's statements before the write. */
  readonly statements: number
  readonly position: number
}

export interface Write {
  readonly requests: ReadonlyArray<Request>
  readonly changes: ReadonlyArray<Change>
  readonly outcome: Deferred.Deferred<ReadonlyArray<ResultSet>, SqlError.SqlError>
  /** A replacement takes the place of the write that it replaces. */
  place: Place
  /**
   * - `intact`: its effect is still there, so a retry may reuse its result
   * - `stale`: a later write may have undone it, so a retry has to run it again
   * - `unrepeatable`: it is stale, and would now select other rows
   */
  effect: "intact" | "stale" | "unrepeatable"
  /** Whether it has failed without an effect, or a retry has replaced it. */
  isVoid: boolean
  /** Whether it has succeeded without changing a row. */
  hasMissed: boolean
}

const shapeOf = memoize((sql): Omit<Change, "request"> => ({
  table: changedTableOf(sql) ?? "sqlite_schema",
  kind: appends(sql) ? "append" : overwrites(sql) ? "overwrite" : deletes(sql) ? "delete" : "other",
  isIdempotent: isIdempotent(sql)
}))

export const make = (requests: ReadonlyArray<Request>, place: Place): Write => ({
  requests,
  changes: requests.filter(({ sql }) => kindOf(sql) !== "read" && kindOf(sql) !== "savepoint")
    .map((request) => ({ request, ...shapeOf(request.sql) })),
  outcome: Deferred.makeUnsafe(),
  place,
  effect: "intact",
  isVoid: false,
  hasMissed: false
})

/** A text that is equal for writes with the same SQL, parameters and result format. */
export const fingerprintOf = ({ requests }: Write): string =>
  JSON.stringify(requests.map(({ bigints, form, params, sql }) => [
    [bigints, form, sql],
    params.map((each) => [typeof each, Text.isBytes(each) ? Buffer.from(each).toString("base64") : `${each}`])
  ]))

/** Whether the results show that no row has changed. Without a count or `RETURNING`, they do not tell. */
export const hasMissed = ({ requests }: Write, results: ReadonlyArray<ResultSet>): boolean =>
  requests.every(({ sql }, at) => {
    const result = results[at]
    if (result?.written !== undefined) return Number(result.written.changes) === 0
    return result?.rows.length === 0 && tokensOf(sql).some(({ word }) => word === "returning")
  })

export const markStale = (write: Write): void => {
  if (write.effect === "intact") write.effect = "stale"
}
