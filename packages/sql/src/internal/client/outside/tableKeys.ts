/** Reads a table's unique keys, which tell an upsert of the same row from one that adds a row. */
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import type { Backend } from "../../statements/backend.ts"
import type { TableKeys } from "../../statements/parsing/writtenRows.ts"
import type { Request } from "../../statements/protocol/statement.ts"
import * as Errors from "../connection/errors.ts"

const query = `SELECT 'columns' AS list, cid, name FROM pragma_table_info(?1)
  UNION ALL SELECT 'primary key', cid, name FROM pragma_table_info(?1) WHERE pk
  UNION ALL SELECT 'unique ' || i.name, k.cid, k.name FROM pragma_index_list(?1) AS i, pragma_index_info(i.name) AS k
    WHERE i."unique" AND NOT i.partial
  ORDER BY list, cid`

/** `write` supplies the query's time and seed. */
export const read = (backend: Backend, write: Request, table: string): Effect.Effect<TableKeys, SqlError.SqlError> =>
  backend.read({ ...write, sql: query, params: [table], form: "values" }, {}).pipe(
    Effect.catch(Errors.unavailable),
    Effect.flatMap(Errors.resultSetOf),
    Effect.map(({ rows }) => {
      const lists = new Map<unknown, Array<string>>()
      for (const [list, , name] of rows.map((row) => Object.values(row))) {
        lists.set(list, [...lists.get(list) ?? [], String(name).toLowerCase()])
      }
      const [columns = [], ...keys] = lists.values()
      return { columns, keys: [...keys, ["rowid"]] }
    })
  )
