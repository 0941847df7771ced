/**
 * Hides the temporary tables and triggers of `rowHash.ts` from a checked transaction that lists them. They exist only
 * at apply, so the transaction would conflict at every attempt.
 *
 * For a schema change, `rowHash.ts` creates no temporary objects and hashes whole tables. Appending a schema statement
 * without effect selects that method, also on members that run an older version.
 */
import * as Effect from "effect/Effect"
import type { Backend } from "../client/backend.ts"
import { assertionOf } from "../client/commandChecks.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { pragmaOf } from "../parsing/pragma.ts"
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { memoize } from "../parsing/statementKind.ts"
import type { Request, Step } from "../protocol/statement.ts"

const listing = /\b(?:pragma_table_list|(?:sqlite_temp_|temp \. sqlite_)(?:master|schema))\b/

const listsTemporaryObjects = memoize((sql) => {
  const tokens = /table_list|sqlite_/i.test(sql) ? tokensOf(sql) : []
  return pragmaOf(tokens)?.name === "table_list" || listing.test(tokens.map(unquoted).join(" "))
})

/** Selects all views and triggers, but only if one of them may list temporary objects. */
const definitions: Request = {
  sql: `WITH objects AS (SELECT tbl_name, sql FROM sqlite_schema WHERE type IN ('view', 'trigger'))
    SELECT * FROM objects WHERE EXISTS (SELECT 1 FROM objects WHERE sql LIKE '%pragma_table_list%')`,
  params: [],
  form: "values",
  bigints: false,
  at: 0,
  seed: ""
}

const namesIn = (sql: string): ReadonlyArray<string> => tokensOf(sql).map(unquoted)

/**
 * Whether the statements reach `pragma_table_list` through views or triggers. `rows` is the result of `definitions`.
 */
const listsIndirectly = (statements: ReadonlyArray<string>, rows: ReadonlyArray<object>): boolean => {
  if (rows.length === 0) return false
  const objects = rows.map((row) => Object.values(row).map((value) => String(value).toLowerCase()))
  const reached = new Set(statements.flatMap(namesIn))
  // The loop also visits the names that it adds.
  for (const name of reached) {
    const used = objects.flatMap(([table, sql = ""]) => table === name ? namesIn(sql) : [])
    for (const each of used) reached.add(each)
  }
  return reached.has("pragma_table_list")
}

export const hideTemporarySchema = Effect.fnUntraced(
  function*(steps: ReadonlyArray<Step>, backend: Pick<Backend, "read">) {
    const validated = [...new Set(steps.flatMap(({ resultDigest, sql }) => resultDigest === undefined ? [] : [sql]))]
    if (validated.length === 0) return steps
    const hidden = [...steps, assertionOf(`DROP TRIGGER IF EXISTS ${ownTable}_absent`)]
    if (validated.some(listsTemporaryObjects)) return hidden
    // A stale or failed read can only cause a conflict, after which the transaction is retried.
    const found = yield* Effect.orElseSucceed(backend.read(definitions, { consistency: "stale" }), () => ({ rows: [] }))
    return "rows" in found && listsIndirectly(validated, found.rows) ? hidden : steps
  }
)
