/** Rows of a query that come in pieces, so that a large answer is never in memory as a whole. */
import type { Outcome, Row } from "../protocol/statement.ts"

export interface Piece {
  readonly outcome: Outcome
  readonly isLast: boolean
}

/** A piece ends with the row that makes it as large as this. */
const pieceBytes = 256 * 1024

/** How many bytes a row has, or somewhat less. */
export const sizeOf = (row: Row): number =>
  Object.values(row).reduce<number>(
    (sum, value) => sum + (typeof value === "string" || value instanceof Uint8Array ? value.length : 8),
    0
  )

export const take = (all: Iterator<Row>): Piece => {
  const rows: Array<Row> = []
  for (let bytes = 0; bytes < pieceBytes;) {
    const next = all.next()
    if (next.done === true) return { outcome: { rows }, isLast: true }
    rows.push(next.value)
    bytes += sizeOf(next.value)
  }
  return { outcome: { rows }, isLast: false }
}
