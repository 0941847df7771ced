/** Detects the one rejection that can leave rows behind: that of a lone write with the conflict clause `FAIL`. */
import * as Effect from "effect/Effect"
import type { Backend } from "../../statements/backend.ts"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import type { Rejection, Request } from "../../statements/protocol/statement.ts"

/** `SQLITE_CONSTRAINT`. */
const constraint = 19

const definitions = "SELECT sql FROM sqlite_schema WHERE sql LIKE '%fail%'"

/** Whether the SQL has the conflict clause `FAIL`. A column with that unquoted name also matches. */
const hasFailClause = (sql: string): boolean => tokensOf(sql).some(({ word }) => word === "fail")

/**
 * A reply does not name the clause, so this searches the statement and the schema. True if the schema is unreadable.
 */
export const mayHaveKeptRows = (
  backend: Backend,
  [step, ...others]: ReadonlyArray<Request>,
  { errcode }: Rejection
): Effect.Effect<boolean> => {
  if (step === undefined || others.length > 0 || (errcode & 0xff) !== constraint) return Effect.succeed(false)
  if (hasFailClause(step.sql)) return Effect.succeed(true)
  return Effect.match(backend.read({ ...step, sql: definitions, params: [], form: "values" }, {}), {
    onFailure: () => true,
    onSuccess: (outcome) => "rejection" in outcome || outcome.rows.some((row) => hasFailClause(String(row)))
  })
}
