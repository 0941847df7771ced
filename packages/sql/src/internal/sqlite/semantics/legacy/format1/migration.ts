/** Converts an application's indexes and temporary objects when its database leaves format version 1. */
import * as Realms from "effect-raft/shared/Realms"
import type { DatabaseSync } from "node:sqlite"
import { quote, type Token, tokensOf, unquoted } from "../../../../statements/parsing/scanner.ts"
import { binaryFunctions, dateFunctions } from "../../../determinism/sqlFunctions.ts"

/** The functions whose results differ between the format versions, so that indexes on them must be rebuilt. */
const changedFunctions: ReadonlyArray<string> = [...dateFunctions, ...binaryFunctions]

export const callsChangedFunction = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some((token, at) => tokens[at + 1]?.word === "(" && changedFunctions.includes(unquoted(token)))

/**
 * The tables whose indexes may contain the result of one of the `changedFunctions`, directly or through a generated
 * column.
 */
const tablesToReindex = (database: DatabaseSync): ReadonlySet<string> =>
  new Set(
    database.prepare("SELECT tbl_name, sql FROM sqlite_schema WHERE rootpage > 0 AND sql NOT NULL ORDER BY name").all()
      .filter(({ sql }) => callsChangedFunction(tokensOf(String(sql)))).map(({ tbl_name }) => String(tbl_name))
  )

const reindex = (database: DatabaseSync, table: string): void => {
  try {
    database.exec(`REINDEX main.${quote(table)}`)
  } catch (error) {
    if (Realms.isError(error) && error.message.startsWith("non-deterministic")) {
      error.message = `an index of the table ${quote(table)} contains a value such as 'now': drop the index first`
    }
    throw error
  }
}

export const migrateContent = (database: DatabaseSync): void => {
  for (const table of tablesToReindex(database)) reindex(database, table)
  // Drop the temporary objects that version 1 accepted. They exist only on the nodes that have not restarted since
  // creating them.
  for (const { name, type } of database.prepare("SELECT name, type FROM sqlite_temp_schema").all()) {
    if (!String(name).startsWith("sqlite_")) database.exec(`DROP ${type} IF EXISTS temp.${quote(String(name))}`)
  }
}
