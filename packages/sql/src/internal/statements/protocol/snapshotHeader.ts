/**
 * The header of a snapshot: 24 bytes that precede the database file. It holds `RAFTSQL`, the format version, and the
 * term and index of the last applied command. The header has the database's current format version, not the newest
 * version that this member supports.
 */
import type { FormatVersion, Position } from "./statement.ts"

const magic = new TextEncoder().encode("RAFTSQL")

export const headBytes = 24

export const headOf = ({ index, term }: Position, version: FormatVersion): Uint8Array => {
  const head = new Uint8Array(headBytes)
  head.set(magic)
  head[magic.length] = version
  const view = new DataView(head.buffer)
  view.setFloat64(8, term)
  view.setFloat64(16, index)
  return head
}

export const startsSnapshot = (bytes: Uint8Array): boolean => magic.every((byte, offset) => bytes[offset] === byte)

/** Whether the bytes are a header of any format version. */
export const isHead = (head: Uint8Array): boolean => head.length === headBytes && startsSnapshot(head)

/** Returns the index in a snapshot header, or undefined if the format is unsupported. */
export const indexIn = (head: Uint8Array): number | undefined => {
  if (!isHead(head) || ![1, 2, 4, 5].includes(head[magic.length] ?? 0)) return undefined
  return new DataView(head.buffer, head.byteOffset).getFloat64(16)
}
