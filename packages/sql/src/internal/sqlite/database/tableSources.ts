/** Finds the tables through which a statement can change a table or a view without naming it. */
import type { DatabaseSync } from "node:sqlite"
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"

/** Maps a name to the tables and views whose changes may directly change it. All names are in lower case. */
export type TableSources = ReadonlyMap<string, ReadonlySet<string>>

/**
 * A table depends on the names in its definition, which covers foreign keys, views and virtual tables. It also depends
 * on the table of each trigger that mentions it. A column with the name of a table only adds a needless source.
 */
export const tableSources = (database: DatabaseSync): TableSources => {
  const definitions = database.prepare("SELECT type, tbl_name, sql FROM sqlite_schema WHERE type <> 'index'").all()
    .map(({ sql, tbl_name, type }) => ({ sql: String(sql), table: String(tbl_name).toLowerCase(), type }))
  const sources = new Map(definitions.map(({ table }) => [table, new Set<string>()]))
  for (const { sql, table, type } of definitions) {
    for (const name of tokensOf(sql).map(unquoted)) {
      if (type === "trigger") sources.get(name)?.add(table)
      else if (sources.has(name)) sources.get(table)?.add(name)
    }
  }
  return sources
}
