/** Bounds the memory of results: caps a whole result while it is built, and splits a streamed result into chunks. */
import * as Text from "effect-raft/shared/Text"
import { Buffer } from "node:buffer"
import type { Chunk, Rejection, Row, Value } from "../../statements/protocol/statement.ts"

export const rejectedChunk = (rejection: Rejection): Chunk => ({ outcome: { rejection }, isLast: true })

/** A chunk ends with the row that brings it to this size. */
const chunkBytes = 256 * 1024

/** A lower bound on the size of a row, in bytes. */
export const sizeOf = (row: Row): number =>
  Object.values(row).reduce<number>(
    (sum, value) => sum + (typeof value === "string" || Text.isBytes(value) ? value.length : 8),
    0
  )

/** The maximum size of a result, as `memoryOf` counts it. Changing it changes the outcome of logged commands. */
export const maxResultBytes: number = 64 * 1024 * 1024

/** The bytes that are counted for a row and for a value, in addition to strings and blobs. */
const rowOverhead = 48
const valueOverhead = 8

/** An estimate of the memory that a row takes, in bytes. It is the same on all nodes. */
export const memoryOf = (values: ReadonlyArray<Value>): number => {
  let bytes = rowOverhead + values.length * valueOverhead
  for (const value of values) {
    if (typeof value === "string") bytes += Buffer.byteLength(value)
    else if (Text.isBytes(value)) bytes += rowOverhead + value.length
  }
  return bytes
}

export const memoryOfRows = (rows: ReadonlyArray<Row>): number =>
  rows.reduce<number>((sum, row) => sum + memoryOf(Object.values<Value>(row)), 0)

/** The error for a result above `maxResultBytes`. Its code is `SQLITE_TOOBIG`. */
export class ResultTooLarge extends Error {
  readonly errcode = 18
  constructor() {
    super(`the result exceeds ${maxResultBytes} bytes: use sql.stream or LIMIT`)
  }
}

/** Converts a row to a record. If columns share a name, the last one wins, as in `node:sqlite`. */
export const recordOf = (names: ReadonlyArray<string>, values: ReadonlyArray<Value>): Row => {
  const record: Record<string, Value> = {}
  for (let at = 0; at < names.length; at++) {
    const name = names[at] ?? ""
    const value = values[at] ?? null
    if (name !== "__proto__") record[name] = value
    else Object.defineProperty(record, name, { value, enumerable: true, writable: true, configurable: true })
  }
  return record
}

export const take = (all: Iterator<Row>): Chunk => {
  const rows: Array<Row> = []
  for (let bytes = 0; bytes < chunkBytes;) {
    const next = all.next()
    if (next.done === true) return { outcome: { rows }, isLast: true }
    rows.push(next.value)
    bytes += memoryOf(Object.values<Value>(next.value))
  }
  return { outcome: { rows }, isLast: false }
}
