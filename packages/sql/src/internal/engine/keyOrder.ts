/**
 * Reads a table without row ids from one of its ends.
 *
 * For a key like `(owner, time DESC)`, `ORDER BY owner, time` makes SQLite sort all rows of the first owner, who may
 * have millions. So this module asks for one owner after the other, and SQLite finds the rows of each in its key.
 */
import type { Value } from "../commands/Statement.ts"
import { quote } from "./catalog.ts"
import type { Connection } from "./Connection.ts"

type Rows = Iterable<Readonly<Record<string, Value>>>

/**
 * Returns the first `count` rows, sorted by all columns of the key in one direction. It may miss rows if a key has a
 * text that is no valid UTF-8.
 */
export function* firstRows(connection: Connection, name: string, direction: "ASC" | "DESC", count: number): Rows {
  const key = Array.from(
    connection.iterate(`SELECT name, "desc" FROM pragma_index_xinfo(?) WHERE key ORDER BY seqno`, name),
    (column) => ({ name: quote(String(column["name"])), desc: column["desc"] })
  )
  const columns = key.map((column) => column.name)
  /** All columns from this one on have the same direction. */
  const uniformFrom = key.findLastIndex(({ desc }) => desc !== key.at(-1)?.desc) + 1
  let left = count

  /** The rows whose keys begin with these values. */
  function* beginningWith(values: ReadonlyArray<Value>): Rows {
    const [same, rest] = [columns.slice(0, values.length), columns.slice(values.length)]
    const from = `FROM ${quote(name)} WHERE ${["1", ...same.map((column) => `${column} = ?`)].join(" AND ")}`
    if (values.length === uniformFrom) {
      const order = rest.map((column) => `${column} ${direction}`).join()
      for (const row of connection.iterate(`SELECT * ${from} ORDER BY ${order} LIMIT ${left}`, ...values)) {
        left--
        yield row
      }
      return
    }
    // Each pass finds a row, so `count` passes are enough. Without this limit, invalid UTF-8 could be found for ever.
    let last: ReadonlyArray<Value> = []
    for (let pass = 0; pass < count && left > 0; pass++) {
      const afterLast = last.length === 0 ? "" : `AND ${rest[0]} ${direction === "ASC" ? ">" : "<"} ?`
      const search = `SELECT ${rest[0]} ${from} ${afterLast} ORDER BY 1 ${direction} LIMIT 1`
      const [next] = connection.iterate(search, ...values, ...last)
      if (next === undefined) return
      last = Object.values(next)
      yield* beginningWith([...values, ...last])
    }
  }

  yield* beginningWith([])
}
