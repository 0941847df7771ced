/** Reads what a write's text does not show about a second execution: the table's unique keys, triggers and cascades. */
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import type { Backend } from "../../statements/backend.ts"
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { spell, type TableKeys } from "../../statements/parsing/writtenRows.ts"
import type { Request } from "../../statements/protocol/statement.ts"
import * as Errors from "../errors/errors.ts"
import type { Change } from "./write.ts"

export interface Schema extends TableKeys {
  /** The events with an effect that must not happen twice: "insert", "delete", "update" or "update of <column>". */
  readonly events: ReadonlySet<string>
}

/** The events of a trigger that counts or adds rows. One that also deletes, as for a search index, replaces rows. */
const eventsOf = (trigger: string): ReadonlyArray<string> => {
  const [, event = "", columns, body = ""] =
    / (insert|update|delete) (?:of (.*?) )?on .*? begin( .*)/s.exec(spell(tokensOf(trigger))) ?? []
  const accumulates = / [+-] /.test(body) || / insert into /.test(body) && !/ delete from |\( 'delete' /.test(body)
  if (!accumulates) return []
  if (columns === undefined) return [event]
  return tokensOf(columns).filter(({ word }) => word !== ",").map((column) => `update of ${unquoted(column)}`)
}

export const hasSideEffect = ({ request }: Change, { events }: Schema): boolean => {
  const tokens = tokensOf(request.sql)
  const namesWatchedColumn = tokens.some((token) => events.has(`update of ${unquoted(token)}`))
  return tokens.some(({ word }) => {
    if (word === "replace") return events.has("insert") || events.has("delete")
    if (word === "update") return events.has("update") || namesWatchedColumn
    return word === "delete" && events.has("delete")
  })
}

const query = `SELECT 'columns' AS list, cid, name FROM pragma_table_info(?1)
  UNION ALL SELECT 'primary key', cid, name FROM pragma_table_info(?1) WHERE pk
  UNION ALL SELECT 'unique ' || i.name, k.cid, k.name FROM pragma_index_list(?1) AS i, pragma_index_info(i.name) AS k
    WHERE i."unique" AND NOT i.partial
  UNION ALL SELECT 'triggers', 0, sql FROM sqlite_schema WHERE type = 'trigger' AND lower(tbl_name) = ?1
  UNION ALL SELECT 'cascades', 0, 'delete' FROM sqlite_schema AS t, pragma_foreign_key_list(t.name) AS f
    WHERE t.type = 'table' AND lower(f."table") = ?1 AND f.on_delete NOT IN ('NO ACTION', 'RESTRICT')
  ORDER BY list, cid`

/** `write` supplies the query's time and seed. */
export const read = (backend: Backend, write: Request, table: string): Effect.Effect<Schema, SqlError.SqlError> =>
  backend.read({ ...write, sql: query, params: [table], form: "values" }, {}).pipe(
    Effect.catch(Errors.unavailable),
    Effect.flatMap(Errors.resultSetOf),
    Effect.map(({ rows }) => {
      const lists = new Map<unknown, Array<string>>()
      for (const [list, , name] of rows.map((row) => Object.values(row))) {
        lists.set(list, [...lists.get(list) ?? [], String(name).toLowerCase()])
      }
      const events = new Set([...lists.get("cascades") ?? [], ...lists.get("triggers")?.flatMap(eventsOf) ?? []])
      for (const list of ["cascades", "triggers"]) lists.delete(list)
      const [columns = [], ...keys] = lists.values()
      return { columns, events, keys: [...keys, ["rowid"]] }
    })
  )
