/**
 * A database with the cluster's definitions and no rows. Its authorizer reports the tables that a statement reads or
 * writes, also through views, triggers and foreign keys. No statement runs in it, and it serves members of any version.
 */
import type { DatabaseSync } from "node:sqlite"
import { joinsByName, sourcesOf } from "../../statements/parsing/fromClauses.ts"
import { foldCase, quote, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { memoize } from "../../statements/parsing/statementKind.ts"

/** Becomes part of a transaction, so it calls no function: see `plainStatements.ts`. */
export const definitionsQuery = "SELECT name, type, sql FROM sqlite_schema WHERE sql NOT NULL ORDER BY name, type"

export type Definition = readonly [name: string, type: string, sql: string]

/** The order in which definitions can be created. A virtual table creates its shadow tables. */
const rankOf = ([, type, sql]: Definition): number => {
  if (sql.startsWith("CREATE VIRTUAL")) return 0
  return type === "table" || type === "view" ? 1 : 2
}

/** Names in lower case. Undefined if they are unknown, as for a statement that does not compile. */
export type Tables = ReadonlySet<string> | undefined

/** Loads SQLite on demand, because a remote client also runs on runtimes without it. */
const sqlite = () => process.getBuiltinModule("node:sqlite")

/** The tables that a virtual table reads while a query runs: its external content, or the index that it describes. */
const backingOf = (definition: string): ReadonlyArray<string> => {
  if (!definition.startsWith("CREATE VIRTUAL")) return []
  const words = tokensOf(definition).map(unquoted)
  const [module, ...rest] = words.slice(words.indexOf("using") + 1)
  if (module === "fts5vocab" || module === "fts4aux") return rest
  return rest.filter((_, at) => rest[at - 1] === "=" && "content".startsWith(rest[at - 2] ?? ""))
}

export class SchemaCopy {
  readonly definitions: ReadonlyArray<Definition>
  /** Whether a definition has the conflict clause `FAIL`, with which a failed write keeps rows. */
  readonly hasFailClause: boolean
  /** Undefined if this process has no SQLite, or if its SQLite rejects a definition. */
  readonly #database: DatabaseSync | undefined
  /** The definition of each table and view. */
  readonly #texts = new Map<string, string>()
  /** The virtual table of each shadow table. */
  readonly #owners = new Map<string, string>()

  constructor(definitions: ReadonlyArray<Definition>) {
    this.definitions = definitions
    this.hasFailClause = definitions.some(([, , sql]) => /\bfail\b/i.test(sql))
    let database: DatabaseSync | undefined
    try {
      database = new (sqlite().DatabaseSync)(":memory:", { enableDoubleQuotedStringLiterals: true })
      for (const definition of definitions.toSorted((a, b) => rankOf(a) - rankOf(b))) this.#create(database, definition)
      this.#database = database
    } catch {
      database?.close()
    }
  }

  #create(database: DatabaseSync, [original, type, sql]: Definition): void {
    const name = foldCase(original)
    if (name.startsWith("sqlite_")) return
    if (type === "table" || type === "view") this.#texts.set(name, sql)
    const owner = name.replace(/_[^_]*$/, "")
    const isShadow = type === "table" && this.#texts.get(owner)?.startsWith("CREATE VIRTUAL") === true &&
      database.prepare("SELECT 1 FROM sqlite_schema WHERE name = ?").get(original) !== undefined
    if (isShadow) this.#owners.set(name, owner)
    else database.prepare(sql).run()
  }

  /** The tables that a row write may change. */
  readonly writtenBy = memoize((sql): Tables => this.#compile(sql)?.written)

  /** The tables and views on which the result of a query depends. */
  readonly readBy = memoize((sql): Tables => {
    const names = this.#compile(sql)?.read
    // This loop also visits the names that it adds.
    for (const name of names ?? []) {
      // The authorizer reports neither the writes of these tables nor what a pragma reads.
      if (name === "sqlite_sequence" || name.startsWith("pragma_")) return undefined
      const owner = this.#owners.get(name)
      if (owner !== undefined) names?.add(owner)
      for (const backing of backingOf(this.#texts.get(name) ?? "").filter((each) => this.#texts.has(each))) {
        const read = this.#compile(`SELECT * FROM ${quote(backing)}`)?.read
        if (read === undefined) return undefined
        for (const each of read) names?.add(each)
      }
    }
    return names
  })

  #compile(sql: string): { readonly read: Set<string>; readonly written: Set<string> } | undefined {
    const database = this.#database
    if (database === undefined) return undefined
    const { constants } = sqlite()
    const writes = [constants.SQLITE_INSERT, constants.SQLITE_UPDATE, constants.SQLITE_DELETE]
    const read = new Set<string>()
    const written = new Set<string>()
    const texts = new Set([sql])
    database.setAuthorizer((action, table, _column, _schema, view) => {
      // SQLite evaluates a pragma while compiling it.
      if (action === constants.SQLITE_PRAGMA) return constants.SQLITE_DENY
      if (action === constants.SQLITE_READ) read.add(foldCase(table ?? ""))
      // The first use of a table-valued function is reported as an update of the schema table.
      if (writes.includes(action) && table !== "sqlite_master") written.add(foldCase(table ?? ""))
      if (view !== null) texts.add(this.#texts.get(foldCase(view)) ?? "")
      return constants.SQLITE_OK
    })
    try {
      database.prepare(sql)
    } catch {
      return undefined
    }
    for (const name of [...texts].map(tokensOf).filter(joinsByName).flatMap(sourcesOf)) read.add(name)
    return { read, written }
  }
}
