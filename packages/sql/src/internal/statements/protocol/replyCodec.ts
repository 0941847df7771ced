/** The binary encoding of result sets and replies, for HTTP responses and the commit table. */
import type { Reply, ResultSet, Row, Value } from "./statement.ts"
import { Reader, type Writer, written } from "./valueCodec.ts"

/** Result set flags. */
const hasArrays = 1
const hasWritten = 2

/** Column names are written once, before the rows. */
export const writeResultSet = (writer: Writer, { rows, written }: ResultSet): void => {
  const [first = []] = rows
  writer.byte((Array.isArray(first) ? hasArrays : 0) + (written === undefined ? 0 : hasWritten))
  const names = Object.keys(first)
  writer.natural(names.length)
  if (!Array.isArray(first)) { for (const name of names) writer.text(name) }
  writer.natural(rows.length)
  for (const row of rows) for (const value of Object.values<Value>(row)) writer.value(value)
  if (written !== undefined) { for (const value of [written.changes, written.lastInsertRowid]) writer.value(value) }
}

const readNumber = (reader: Reader): number | bigint => {
  const value = reader.value()
  return typeof value === "bigint" ? value : Number(value)
}

export const readResultSet = (reader: Reader): ResultSet => {
  const flags = reader.byte()
  const width = reader.natural()
  const isArray = (flags & hasArrays) !== 0
  const names = isArray ? [] : Array.from({ length: width }, () => reader.text())
  const readRow = (): Row =>
    isArray
      ? Array.from({ length: width }, () => reader.value())
      : Object.fromEntries(names.map((name) => [name, reader.value()]))
  const rows = reader.list(readRow)
  if ((flags & hasWritten) === 0) return { rows }
  return { rows, written: { changes: readNumber(reader), lastInsertRowid: readNumber(reader) } }
}

const isSuccess = 0
const isRejection = 1
const isConflict = 2

export const encodeReply = (reply: Reply): Uint8Array =>
  written((writer) => {
    if ("conflict" in reply) {
      writer.byte(isConflict)
      writer.text(reply.conflict)
    } else if ("rejection" in reply) {
      writer.byte(isRejection)
      writer.value(reply.rejection.errcode)
      writer.text(reply.rejection.message)
    } else {
      writer.byte(isSuccess)
      writer.natural(reply.resultSets.length)
      for (const resultSet of reply.resultSets) writeResultSet(writer, resultSet)
    }
  }).slice()

export const decodeReply = (bytes: Uint8Array): Reply => {
  const reader = new Reader(bytes)
  const kind = reader.byte()
  if (kind === isConflict) return { conflict: reader.text() }
  if (kind === isRejection) return { rejection: { errcode: Number(reader.value()), message: reader.text() } }
  return { resultSets: reader.list(readResultSet) }
}
