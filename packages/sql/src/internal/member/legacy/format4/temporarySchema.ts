/**
 * Hides the temporary tables and triggers of `writtenRows.ts` from a checked transaction that lists them. They exist
 * only at apply, so the transaction would conflict at every attempt.
 *
 * For a schema change, `writtenRows.ts` creates no temporary objects and hashes whole tables. Appending a no-op schema
 * statement selects that method.
 */
import { ownTable } from "../../../sqlite/determinism/authorizer.ts"
import { pragmaOf } from "../../../statements/parsing/pragma.ts"
import { tokensOf, unquoted } from "../../../statements/parsing/scanner.ts"
import { memoize } from "../../../statements/parsing/statementKind.ts"
import type { Step } from "../../../statements/protocol/statement.ts"
import { assertionOf } from "../../backend/commandChecks.ts"

const listing = /\b(?:pragma_table_list|(?:sqlite_temp_|temp \. sqlite_)(?:master|schema))\b/

const listsTemporaryObjects = memoize((sql) => {
  const tokens = /table_list|sqlite_/i.test(sql) ? tokensOf(sql) : []
  return pragmaOf(tokens)?.name === "table_list" || listing.test(tokens.map(unquoted).join(" "))
})

export const hideTemporarySchema = (steps: ReadonlyArray<Step>): ReadonlyArray<Step> =>
  steps.some(({ resultDigest, sql }) => resultDigest !== undefined && listsTemporaryObjects(sql))
    ? [...steps, assertionOf(`DROP TRIGGER IF EXISTS ${ownTable}_absent`)]
    : steps
