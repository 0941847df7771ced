/** Splits query results into chunks, so that a large result is never fully in memory. */
import type { Outcome, Row } from "../protocol/statement.ts"

export interface Chunk {
  readonly outcome: Outcome
  readonly isLast: boolean
}

/** A chunk ends with the row that brings it to this size. */
const chunkBytes = 256 * 1024

/** A lower bound on the size of a row, in bytes. */
export const sizeOf = (row: Row): number =>
  Object.values(row).reduce<number>(
    (sum, value) => sum + (typeof value === "string" || value instanceof Uint8Array ? value.length : 8),
    0
  )

export const take = (all: Iterator<Row>): Chunk => {
  const rows: Array<Row> = []
  for (let bytes = 0; bytes < chunkBytes;) {
    const next = all.next()
    if (next.done === true) return { outcome: { rows }, isLast: true }
    rows.push(next.value)
    bytes += sizeOf(next.value)
  }
  return { outcome: { rows }, isLast: false }
}
