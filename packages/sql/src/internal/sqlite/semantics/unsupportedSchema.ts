/** Rejects a definition that SQLite would accept, but that would make later statements fail or differ between nodes. */
import { type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { functionDenial, tableDenial } from "../determinism/authorizer.ts"
import { timeZoneDenial } from "../determinism/sqlFunctions.ts"
import { dateCalls, readsClock, rowExpressions, usesTimeZone } from "./dateExpressions.ts"

export const clockDenial = "an index, a generated column or a CHECK may not depend on the time of a statement"

/**
 * Finds a node-local function or table. SQLite authorizes a trigger's body only when the trigger is used, and
 * members ignore its reports of a column's default.
 */
const localUse = (tokens: ReadonlyArray<Token>): string | undefined => {
  for (const [at, token] of tokens.entries()) {
    const before = tokens[at - 1]?.word ?? ""
    const isCall = tokens[at + 1]?.word === "(" && !/^(?:table|exists|references|into|on|\.)$/.test(before)
    const denial = isCall ? functionDenial(unquoted(token)) : undefined
    if (denial !== undefined) return denial
    const table = /^(?:from|join|into|update)$/.test(before) ? tableDenial(unquoted(token)) : undefined
    if (table !== undefined) return table
  }
  return undefined
}

/** Returns the reason to reject a schema statement, or undefined to accept it. */
export const schemaDenial = (sql: string): string | undefined => {
  const tokens = tokensOf(sql)
  const [verb, object] = tokens.slice(0, 2).map(({ word }) => word)
  if (verb !== "create" && verb !== "alter" || object === "virtual") return undefined
  if (rowExpressions(tokens).flatMap(dateCalls).some(readsClock)) return clockDenial
  const zoned = dateCalls(tokens).find(usesTimeZone)
  if (zoned !== undefined) return timeZoneDenial(zoned.name)
  // Allow node-local values in a view, because queries outside a transaction may read them.
  return object === "view" ? undefined : localUse(tokens)
}
