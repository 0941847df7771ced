/** Checks that the schema of an imported database works on the members, and behaves the same on all of them. */
import * as Realms from "effect-raft/shared/Realms"
import { DatabaseSync } from "node:sqlite"
import { quote } from "../../statements/parsing/scanner.ts"
import { contentOf, hasContentOption, moduleIn, optionOf } from "../catalog.ts"
import { ownTable, tableDenial } from "../determinism/authorizer.ts"
import { isDeterministic } from "../determinism/errorClassification.ts"
import { localReadDenial } from "../determinism/unreportedReads.ts"
import { inexactColumns, inexactDefaultDenial } from "../integrity/inexactDefault.ts"
import { runStatement } from "../runStatement.ts"
import { schemaDenial } from "../semantics/unsupportedSchema.ts"
import { adviceFor, type Definition, howToEdit, howToRebuild } from "./advice.ts"
import { isInternal, isReplica } from "./internalTables.ts"
import { isCausedByContent, listOf, Rejection } from "./rejection.ts"

/** Selects all definitions except shadow tables, which their virtual table's module manages. */
const definitionsQuery = `SELECT type, name, tbl_name AS owner, rootpage, sql FROM sqlite_schema WHERE sql NOT NULL
  AND NOT (type = 'table' AND name IN (SELECT name FROM temp.pragma_table_list WHERE type = 'shadow'))`

const definitionsIn = (database: DatabaseSync): ReadonlyArray<Definition> => {
  const hasInternalTables = isReplica(database)
  return database.prepare(definitionsQuery).all()
    .map(({ name, owner, rootpage, sql, type }) => ({
      type: String(type),
      name: String(name),
      owner: String(owner),
      sql: String(sql),
      isVirtual: type === "table" && rootpage === 0
    }))
    .filter(({ name }) => !name.startsWith("sqlite_") && !(hasInternalTables && isInternal(name)))
}

/** The lowercased module name of a virtual table, or "" for any other definition. */
const moduleOf = ({ isVirtual, sql }: Definition): string => isVirtual ? moduleIn(sql) : ""

const isContentless = ({ isVirtual, sql }: Definition): boolean => isVirtual && contentOf(sql) === ""

/**
 * Reads every term of the FTS3 and FTS4 indexes, and describes the indexes that cannot be read. SQLite's integrity
 * check is not enough, because it reports a corrupt index and a merely stale one with the same message.
 */
export const findUnreadableIndexes = (database: DatabaseSync): ReadonlyArray<string> =>
  definitionsIn(database).filter((each) => /^fts[34]$/.test(moduleOf(each))).flatMap(({ name }) => {
    const terms = `temp.${ownTable}_terms`
    database.exec(`CREATE VIRTUAL TABLE ${terms} USING fts4aux(main, ${quote(name)})`)
    try {
      database.exec(`SELECT count(*) FROM ${terms}`)
      return []
    } catch (error) {
      return [`the full-text index of ${name} cannot be read: ${Realms.messageOf(error)}`]
    } finally {
      database.exec(`DROP TABLE ${terms}`)
    }
  })

/** Compares the FTS5 indexes with their external content, which SQLite's integrity check does not do. */
export const findStaleIndexes = (database: DatabaseSync): ReadonlyArray<string> =>
  definitionsIn(database).filter(({ isVirtual, sql }) => isVirtual && hasContentOption(sql))
    .filter((each) => !isContentless(each)).flatMap(({ name }) => {
      try {
        database.exec(`INSERT INTO ${quote(name)} (${quote(name)}, rank) VALUES ('integrity-check', 1)`)
        return []
      } catch (error) {
        if (!isDeterministic(error)) throw error
        return [
          `the full-text index ${name} does not match its content. To repair it, run ${howToRebuild(quote(name))}`
        ]
      }
    })

/** The names of the full-text tables whose `content` option is empty. */
export const contentlessTables = (database: DatabaseSync): ReadonlyArray<string> =>
  definitionsIn(database).filter(isContentless).map(({ name }) => name)

/** The reason why members would reject this definition, if any. */
const denialOf = (definition: Definition): string | undefined => {
  const { name, sql } = definition
  if (isInternal(name)) return `names that start with ${ownTable} are reserved`
  return tableDenial(moduleOf(definition)) ?? schemaDenial(sql) ?? localReadDenial(sql)
}

/** DML for a table. Compiling it also compiles the table's defaults, checks, indexes, triggers and foreign keys. */
const writesTo = (database: DatabaseSync, table: string): ReadonlyArray<string> => {
  const assignments = database.prepare("SELECT name FROM temp.pragma_table_xinfo(?) WHERE hidden = 0").all(table)
    .map(({ name }) => `${quote(String(name))} = ${quote(String(name))}`)
  const name = quote(table)
  return [`INSERT INTO ${name} DEFAULT VALUES`, `UPDATE ${name} SET ${assignments.join()}`, `DELETE FROM ${name}`]
}

/** The shadow tables of FTS3 and FTS4 that writes need, but that a search may not open. */
const lazyShadowTables = (definition: Definition): ReadonlyArray<string> => {
  const hasSizes = optionOf(definition.sql, (name) => name === "matchinfo") === undefined
  const suffixes = { fts3: ["segments"], fts4: ["segments", "stat", ...hasSizes ? ["docsize"] : []] }
  const module = moduleOf(definition)
  return module === "fts3" || module === "fts4" ? suffixes[module].map((suffix) => `${definition.name}_${suffix}`) : []
}

/** Queries for a full-text table, which loads its tokenizer, functions and shadow tables only when a query runs. */
const fullTextQueries = (definition: Definition): ReadonlyArray<string> => {
  if (!/^fts[345]$/.test(moduleOf(definition))) return []
  const name = quote(definition.name)
  // Search for only three letters. A trigram tokenizer would turn a longer word into a phrase, which needs
  // `detail=full`.
  const search = `SELECT 1 FROM ${name} WHERE ${name} MATCH 'abc' LIMIT 1`
  const tables = [...isContentless(definition) ? [] : [definition.name], ...lazyShadowTables(definition)]
  return [search, ...tables.map((table) => `SELECT * FROM ${quote(table)} LIMIT 1`)]
}

/** Detects dependencies that members lack, such as user-defined functions, collations and extensions. */
const compileErrorOf = (database: DatabaseSync, definition: Definition): string | undefined => {
  const { isVirtual, name, type } = definition
  if (type !== "table" && type !== "view") return undefined
  try {
    const writes = type === "table" && !isVirtual ? writesTo(database, name) : []
    for (const sql of [`SELECT * FROM ${quote(name)}`, ...writes]) database.prepare(sql)
    for (const sql of fullTextQueries(definition)) database.exec(sql)
    return undefined
  } catch (error) {
    if (!isCausedByContent(error)) throw error
    return Realms.messageOf(error)
  }
}

/** Compiles the `INSTEAD OF` triggers of a view that can be queried. */
const triggerWarningsOf = (database: DatabaseSync, view: string): ReadonlyArray<string> =>
  writesTo(database, view).flatMap((sql) => {
    try {
      database.prepare(sql)
      return []
    } catch (error) {
      if (!isCausedByContent(error)) throw error
      const hasNoTrigger = Realms.messageOf(error) === `cannot modify ${view} because it is a view`
      return hasNoTrigger ? [] : [`a trigger on view ${view} fails: ${Realms.messageOf(error)}`]
    }
  })

/** Detects what SQLite loads from an existing file but cannot recreate, such as a `CHECK` with an unknown function. */
const creationErrorsOf = (
  definitions: ReadonlyArray<Definition>,
  isSource: boolean
): ReadonlyMap<Definition, string> => {
  const errors = new Map<Definition, string>()
  const empty = new DatabaseSync(":memory:", { enableDoubleQuotedStringLiterals: isSource })
  for (const definition of definitions) {
    if (definition.isVirtual || definition.type !== "table" && definition.type !== "index") continue
    try {
      runStatement(empty.prepare(definition.sql))
    } catch (error) {
      // Skip an index whose table could not be created, because that table's error is already recorded.
      if (!Realms.messageOf(error).startsWith("no such table")) errors.set(definition, Realms.messageOf(error))
    }
  }
  empty.close()
  return errors
}

/**
 * Throws a `Rejection` that lists the unsupported definitions. Returns only warnings for broken views, because such a
 * view fails only the queries that use it. The connection must enforce foreign keys, as members do. The source
 * may have strings in double quotes, which `quotedStrings.ts` rewrites in the copy.
 */
export const checkSchema = (database: DatabaseSync, isSource = false): ReadonlyArray<string> => {
  const definitions = definitionsIn(database)
  if (definitions.length === 0) throw new Rejection("Source", "the database has no tables")
  const creationErrors = creationErrorsOf(definitions, isSource)
  const problems = inexactColumns(database).map(({ column, table }) =>
    `table ${table}, column ${column}: ${inexactDefaultDenial}`
  )
  const warnings: Array<string> = []
  for (const definition of definitions) {
    const subject = `${definition.type} ${definition.name}`
    const denial = denialOf(definition) ?? creationErrors.get(definition)
    const error = denial === undefined ? compileErrorOf(database, definition) : undefined
    const advised = (cause: string) => `${cause}. ${adviceFor(definition, cause, definitions)}`
    if (denial !== undefined) problems.push(`${subject}: ${advised(denial)}`)
    else if (error !== undefined && definition.type === "view") warnings.push(`queries on ${subject} fail: ${error}`)
    else if (error !== undefined) {
      problems.push(`${subject}, or an index, trigger or foreign key of it: ${advised(error)}`)
    } else if (definition.type === "view") warnings.push(...triggerWarningsOf(database, definition.name))
  }
  if (problems.length === 0) return warnings
  const advice = "the schema cannot be replicated. Change these in a copy of the file, and import the copy"
  throw new Rejection("Schema", `${advice}:${listOf(problems)}\n${howToEdit}`)
}
