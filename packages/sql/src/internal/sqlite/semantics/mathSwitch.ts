/**
 * Switches a database from the runtime's math functions to those of `sqlite/determinism/portableMath.ts`, whose last
 * digit can differ. A function does not switch if an index, a generated column or a `CHECK` calls it, because existing
 * rows depend on its results. The names of those that do are stored as the default of an internal column.
 */
import type { DatabaseSync } from "node:sqlite"
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { mathFunctions } from "../determinism/sqlFunctions.ts"
import { rowExpressions } from "./dateExpressions.ts"

const column = "portable_math"

const storedNames = (database: DatabaseSync) =>
  database.prepare(`PRAGMA table_info(${ownTable})`).all().find(({ name }) => name === column)?.["dflt_value"]

/** Whether the database has switched, which it does in the upgrade to format version 5 or in an import. */
export const hasSwitchedMath = (database: DatabaseSync): boolean => storedNames(database) !== undefined

/** Functions that must keep returning equal results. */
const synonyms = [["pow", "power"], ["log", "log10"]]

const storedCalls = (database: DatabaseSync): ReadonlyArray<string> =>
  database.prepare("SELECT sql FROM sqlite_schema WHERE sql NOT NULL").all()
    .flatMap(({ sql }) => rowExpressions(tokensOf(String(sql)).filter(({ word }) => word !== "\v")))
    .flatMap((tokens) => tokens.filter((_, at) => tokens[at + 1]?.word === "(").map(unquoted))
    .flatMap((name) => synonyms.find((names) => names.includes(name)) ?? name)

/** Switches all functions except `kept`, unless the database has switched before. */
export const switchMath = (database: DatabaseSync, kept = storedCalls(database)): void => {
  if (hasSwitchedMath(database)) return
  const switched = mathFunctions.filter((name) => !kept.includes(name)).sort()
  database.exec(`ALTER TABLE ${ownTable} ADD COLUMN ${column} TEXT DEFAULT '${switched.join(" ")}'`)
}

/** The names of the SQL functions that have switched. */
export const portableFunctions = (database: DatabaseSync): ReadonlyArray<string> =>
  String(storedNames(database) ?? "").match(/\w+/g) ?? []
