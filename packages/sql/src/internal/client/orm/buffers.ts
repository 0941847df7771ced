/** Blobs as the ORMs' own SQLite drivers return them. */
import * as Text from "effect-raft/shared/Text"
import { Buffer } from "node:buffer"

/** Turns a blob into a `Buffer` without copying it, and leaves other values unchanged. */
export const blobAsBuffer = (value: unknown): unknown =>
  Text.isBytes(value) ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : value

/** Copies a row that has a blob, because the client may still hold the original. */
export const withBuffers = <Row extends object>(row: Row): Row => {
  let result = row
  for (const column in row) {
    if (Text.isBytes(row[column])) result = { ...result, [column]: blobAsBuffer(row[column]) }
  }
  return result
}
