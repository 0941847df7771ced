/**
 * Sends a large result from a worker in batches of rows. The node decodes one batch per event loop iteration, whereas
 * decoding 200,000 rows in one message would block it for over 100 ms.
 */
import { take } from "../sqlite/compiled/rowChunks.ts"
import type { ResultSet, Row } from "../statements/protocol/statement.ts"

/** Some rows of a result. `rowsOf` is the call's ID. The call's response directly follows the last batch. */
export interface RowBatch {
  readonly rowsOf: number
  readonly rows: ReadonlyArray<Row>
}

/** A result whose frame exceeds this many bytes is sent in batches. */
export const maxFrameBytes: number = 512 * 1024

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

const isResultSet = (value: unknown): value is ResultSet =>
  isObject(value) && "rows" in value && Array.isArray(value.rows)

/** Replaces the rows of a call's value, which may be a result set or have one as its `outcome`. */
const mapRows = (value: unknown, replace: (rows: ReadonlyArray<Row>) => ReadonlyArray<Row>): unknown => {
  if (isResultSet(value)) return { ...value, rows: replace(value.rows) }
  return isObject(value) && "outcome" in value ? { ...value, outcome: mapRows(value.outcome, replace) } : value
}

/** Passes the rows of a call's value to `send`, and returns the value without them. */
export const split = (id: number, value: unknown, send: (batch: RowBatch) => void): unknown =>
  mapRows(value, (rows) => {
    const remaining = rows.values()
    for (let isDone = false; !isDone;) {
      const { isLast, outcome } = take(remaining)
      if ("rows" in outcome) send({ rowsOf: id, rows: outcome.rows })
      isDone = isLast
    }
    return []
  })

/** Restores the rows that `split` has removed. */
export const join = <A>(value: A, rows: ReadonlyArray<Row>): A =>
  // `mapRows` replaces only an array of rows, so the value keeps its type.
  mapRows(value, () => rows) as A
