/**
 * Scans a `WITHOUT ROWID` table from either end.
 *
 * For a key such as `(owner, time DESC)`, `ORDER BY owner, time` makes SQLite sort all rows of the first owner,
 * possibly millions. This module queries one owner at a time instead, so that SQLite can use the primary key.
 */
import { quote } from "../../statements/parsing/scanner.ts"
import type { Value } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"

type Rows = Iterable<Readonly<Record<string, Value>>>

/** Whether reading a string into JavaScript altered it, because invalid UTF-8 is replaced. */
const isAltered = ({ bytes, value }: Readonly<Record<string, Value>>): boolean =>
  typeof value === "string" && Buffer.from(value).toString("hex").toUpperCase() !== bytes

/** Returns the first `count` rows, sorted by all key columns in the same direction. */
export function* firstRows(
  connection: SqliteConnection,
  name: string,
  direction: "ASC" | "DESC",
  count: number,
  select = "*"
): Rows {
  const key = Array.from(
    connection.iterate(`SELECT name, "desc" FROM pragma_index_xinfo(?) WHERE key ORDER BY seqno`, name),
    (column) => ({ name: quote(String(column["name"])), desc: column["desc"] })
  )
  const columns = key.map((column) => column.name)
  /** From this offset on, all key columns are sorted in the same direction. */
  const uniformFrom = key.findLastIndex(({ desc }) => desc !== key.at(-1)?.desc) + 1
  let left = count

  /** The rows whose key starts with `values`. */
  function* withPrefix(values: ReadonlyArray<Value>): Rows {
    const same = columns.slice(0, values.length)
    const rest = columns.slice(values.length)
    const from = `FROM ${quote(name)} WHERE ${["1", ...same.map((column) => `${column} = ?`)].join(" AND ")}`
    let last: ReadonlyArray<Value> = []
    const afterLast = () => last.length === 0 ? from : `${from} AND ${rest[0]} ${direction === "ASC" ? ">" : "<"} ?`
    // Each pass finds a row, so `count` passes are enough.
    for (let pass = 0; values.length < uniformFrom && pass < count && left > 0; pass++) {
      const search = `SELECT ${rest[0]} AS value, hex(${rest[0]}) AS bytes ${afterLast()}
        ORDER BY 1 ${direction} LIMIT 1`
      const [next] = connection.iterate(search, ...values, ...last)
      if (next === undefined) return
      // An altered string would not match the stored value as a parameter, so SQLite must sort the remaining rows.
      if (isAltered(next)) break
      last = [next["value"] ?? null]
      yield* withPrefix([...values, ...last])
    }
    if (left === 0) return
    const order = rest.map((column) => `${column} ${direction}`).join()
    const sorted = `SELECT ${select} ${afterLast()} ORDER BY ${order} LIMIT ${left}`
    for (const row of connection.iterate(sorted, ...values, ...last)) {
      left--
      yield row
    }
  }

  yield* withPrefix([])
}
