/** Damages database files. */
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from "node:fs"

/** Creates the table `docs`, with 300 pages of rows. */
export const createDocs = `CREATE TABLE docs AS WITH RECURSIVE c(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM c
  WHERE id < 1200) SELECT id, printf('%1000d', id) AS body FROM c`

/** The offset of a table's leaf page near the middle of the bytes, in which a database starts at `start`. */
export const leafIn = (bytes: Uint8Array, start = 0): number => {
  let at = start + 4096 * Math.floor(bytes.length / 4096 / 2)
  while (bytes[at] !== 0x0d && at < bytes.length) at += 4096
  return at
}

/** Makes one leaf page appear to have a row fewer, which no query or copy reports as an error. */
export const hideRow = (file: string): void => {
  const bytes = readFileSync(file)
  const count = leafIn(bytes) + 3
  bytes.writeUInt16BE(bytes.readUInt16BE(count) - 1, count)
  writeFileSync(file, bytes)
}

/** Makes the type of one leaf page invalid. */
export const corruptLeaf = (file: string): void => {
  const descriptor = openSync(file, "r+")
  writeSync(descriptor, Uint8Array.of(0x4d), 0, 1, leafIn(readFileSync(file)))
  closeSync(descriptor)
}
