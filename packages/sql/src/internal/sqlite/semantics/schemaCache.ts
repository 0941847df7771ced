/** A cache of table and view metadata, loaded on demand and cleared when the schema changes. */
import { foldCase, quote, textOf, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import type { Value } from "../../statements/protocol/statement.ts"
import { definitions as virtualDefinitions, hasContentOption, largestRowId, moduleIn } from "../catalog.ts"
import { limitQueries, nearLimit } from "./autoincrement.ts"
import { dateCalls, dateProbes, rowExpressions } from "./dateExpressions.ts"

/** Runs internal SQL, which the authorizer does not restrict. */
export interface Internal {
  /** Runs a statement through the prepared statement cache. */
  readonly rows: (sql: string, ...values: ReadonlyArray<Value>) => ReadonlyArray<Readonly<Record<string, Value>>>
  readonly exec: (sql: string) => void
}

/** The threshold from which a row ID may be random. Only one random row ID in a billion is smaller. */
export const largeRowId = 2n ** 32n

/** Queries on the row IDs of a table. */
export interface RowIdQueries {
  readonly table: string
  /** A name of the row ID that no other column hides. */
  readonly column: string
  /** Returns a row if the table contains the largest row ID. */
  readonly hasLargest: string
  /** Returns a row if the table contains a row ID of at least `largeRowId`. */
  readonly hasLarge: string
  /** Returns a row if generated row IDs could reach the largest one. */
  readonly hasNearLimit: string
  readonly checksum: string
}

export interface TableFacts {
  readonly name: string
  /** The lowercased module name of a virtual table. */
  readonly module: string | undefined
  readonly columns: ReadonlyArray<string>
  /** The queries for the table, or for a virtual table's shadow tables. Empty if the table has no row IDs. */
  readonly rowIds: ReadonlyArray<RowIdQueries>
  /** Whether a constraint may have `ON CONFLICT REPLACE`, or `ON CONFLICT ROLLBACK`. */
  readonly mayReplace: boolean
  readonly mayRollBack: boolean
  /** The expressions of its indexes, generated columns and `CHECK` constraints that call date functions. */
  readonly dateExpressions: ReadonlyArray<string>
  /** The `dateExpressions`, each guarded by the condition under which SQLite evaluates it. */
  readonly dateProbes: ReadonlyArray<string>
  /** The date functions that `dateExpressions` call. */
  readonly rowFunctions: ReadonlyArray<string>
  /** The date functions that the column defaults call. */
  readonly defaultFunctions: ReadonlyArray<string>
}

const rowIdQueries = (table: string, column: string): RowIdQueries => ({
  table,
  column,
  hasLargest: `SELECT 1 FROM main.${quote(table)} WHERE ${column} = ${largestRowId}`,
  hasLarge: `SELECT 1 FROM main.${quote(table)} WHERE ${column} >= ${largeRowId} LIMIT 1`,
  hasNearLimit: `SELECT 1 FROM main.${quote(table)} WHERE ${column} >= ${nearLimit} LIMIT 1`,
  checksum: `SELECT total(${column} & 0xffffff) AS low, total((${column} >> 24) & 0xffffff) AS high
    FROM main.${quote(table)}`
})

/** The suffixes of the shadow tables in which full-text search and R*Tree allocate row IDs. */
const shadowSuffixes = ["_content", "_docsize", "_rowid"]

export class SchemaCache {
  readonly #internal: Internal
  readonly #tables = new Map<string, TableFacts>()
  /** Maps a lowercased name to the views whose definitions mention it. */
  #views: Map<string, Array<string>> | undefined
  #limitQueries: ReadonlyMap<string, string> | undefined
  #hasVocabularyTable: boolean | undefined
  #contentTables: ReadonlyArray<string> | undefined

  constructor(internal: Internal) {
    this.#internal = internal
  }

  clear(): void {
    this.#tables.clear()
    this.#views =
      this.#limitQueries =
      this.#hasVocabularyTable =
      this.#contentTables =
        undefined
  }

  /** The FTS5 tables with the `content` option. */
  get contentTables(): ReadonlyArray<string> {
    return this.#contentTables ??= this.#internal.rows(virtualDefinitions)
      .filter(({ sql }) => hasContentOption(String(sql))).map(({ name }) => String(name))
  }

  /** Whether the schema may have an `fts5vocab` table. */
  get hasVocabularyTable(): boolean {
    const query = "SELECT 1 FROM sqlite_schema WHERE rootpage = 0 AND sql LIKE '%fts5vocab%'"
    return this.#hasVocabularyTable ??= this.#internal.rows(query).length > 0
  }

  /** For each `AUTOINCREMENT` table among `tables`, whether it is near the largest row ID. */
  nearRowIdLimit(tables: Iterable<string>): ReadonlyArray<boolean> {
    const found: Array<boolean> = []
    for (const name of tables) {
      const query = (this.#limitQueries ??= limitQueries(this.#internal.rows)).get(name)
      if (query !== undefined) found.push(this.#internal.rows(query, name).length > 0)
    }
    return found
  }

  table(name: string): TableFacts {
    const facts = this.#tables.get(name) ?? this.#read(name)
    this.#tables.set(name, facts)
    return facts
  }

  /** Returns the names of `tables` and of the views that may depend on them, in both original and lower case. */
  withViews(tables: Iterable<string>): ReadonlyArray<string> {
    const names = new Set(tables)
    // This loop also visits the names that it adds, so it follows nested views.
    for (const name of names) {
      names.add(foldCase(name))
      for (const view of (this.#views ??= this.#readViews()).get(name.toLowerCase()) ?? []) names.add(view)
    }
    return [...names]
  }

  #readViews(): Map<string, Array<string>> {
    const views = new Map<string, Array<string>>()
    // Treat virtual tables as views, because some, such as `fts5vocab`, read other tables. Both kinds lack a root page.
    const query = "SELECT name, sql FROM sqlite_schema WHERE type IN ('view', 'table') AND rootpage = 0"
    for (const { name, sql } of this.#internal.rows(query)) {
      for (const word of new Set(tokensOf(String(sql)).map(unquoted))) {
        const found = views.get(word) ?? []
        views.set(word, found)
        found.push(String(name))
      }
    }
    return views
  }

  #read(name: string): TableFacts {
    const { rows } = this.#internal
    const definitions = rows(
      `SELECT type, rootpage, sql FROM sqlite_schema
        WHERE tbl_name = ? COLLATE NOCASE AND type IN ('table', 'index') AND sql NOT NULL ORDER BY type DESC`,
      name
    )
    const root = definitions[0]?.["rootpage"]
    const columns = Number(root) > 0 ? this.#columnsOf(name) : []
    const expressions = definitions.flatMap(({ sql }) =>
      rowExpressions(tokensOf(String(sql))).map((tokens) => ({
        text: textOf(String(sql), tokens),
        functions: dateCalls(tokens).map((call) => call.name)
      }))
    ).filter(({ functions }) => functions.length > 0)
    const stored = root === 0 ? shadowSuffixes.map((suffix) => name + suffix) : this.#isOfRTree(name) ? [] : [name]
    const definition = String(definitions[0]?.["sql"])
    return {
      name,
      module: root === 0 ? moduleIn(definition) : undefined,
      columns: columns.map((column) => String(column["name"])),
      rowIds: stored.flatMap((table) => this.#rowIdsOf(table)),
      mayReplace: /replace/i.test(definition),
      mayRollBack: /\brollback\b/i.test(definition),
      dateExpressions: expressions.map(({ text }) => text),
      dateProbes: definitions.flatMap(({ sql }) => dateProbes(String(sql))),
      rowFunctions: expressions.flatMap(({ functions }) => functions),
      defaultFunctions: columns.flatMap(({ dflt_value }) => dateCalls(tokensOf(String(dflt_value))))
        .map((call) => call.name)
    }
  }

  /**
   * Whether this is the shadow table with the row IDs of an R*Tree table. The statement that first uses an R*Tree table
   * on a connection appears to write the shadow table, even if the statement only reads.
   */
  #isOfRTree(table: string): boolean {
    const isShadow = "SELECT 1 FROM temp.pragma_table_list(?) WHERE type = 'shadow'"
    return table.endsWith("_rowid") && this.#internal.rows(isShadow, table).length > 0
  }

  #columnsOf(table: string) {
    return this.#internal.rows("SELECT name, dflt_value, pk FROM pragma_table_xinfo(?, 'main')", table)
  }

  #rowIdsOf(table: string): ReadonlyArray<RowIdQueries> {
    const { rows } = this.#internal
    const isStored = "SELECT 1 FROM sqlite_schema WHERE name = ? AND type = 'table' AND rootpage > 0"
    // Skip a missing table, and a WITHOUT ROWID table, which is the only kind for which `index_info` returns rows.
    if (rows(isStored, table).length === 0 || rows("SELECT 1 FROM pragma_index_info(?)", table).length > 0) return []
    const columns = this.#columnsOf(table)
    const names = columns.map(({ name }) => String(name).toLowerCase())
    const key = columns.find(({ pk }) => pk === 1)?.["name"]
    const alias = ["_rowid_", "rowid", "oid"].find((each) => !names.includes(each)) ??
      (key === undefined ? undefined : quote(String(key)))
    return alias === undefined ? [] : [rowIdQueries(table, alias)]
  }
}
