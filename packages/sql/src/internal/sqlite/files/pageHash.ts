/**
 * Hashes the scrubbed pages of a database, without the bytes that differ between members with the same history. The
 * page layout is that of https://sqlite.org/fileformat2.html.
 */
import type { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { headerBytes } from "./scrub.ts"

/** The bits of a B-tree page's type. */
const tableBit = 1
const leafBit = 8

/** The offset after a variable-length integer. */
const skipVarint = (page: Buffer, start: number): number => {
  let at = start
  while (at < start + 8 && (page[at] ?? 0) >= 0x80) at++
  return at + 1
}

/** The offset after the cell at `start`. */
const cellEnd = (page: Buffer, type: number, start: number, usable: number): number => {
  const isTable = (type & tableBit) !== 0
  const isLeaf = (type & leafBit) !== 0
  const sizeStart = isLeaf ? start : start + 4
  const sizeEnd = skipVarint(page, sizeStart)
  if (isTable && !isLeaf) return sizeEnd
  let size = 0
  for (let at = sizeStart; at < sizeEnd; at++) size = size * 0x80 + (page[at] ?? 0) % 0x80
  const payload = isTable ? skipVarint(page, sizeEnd) : sizeEnd
  const maxLocal = isTable ? usable - 35 : Math.floor((usable - 12) * 64 / 255) - 23
  if (size <= maxLocal) return payload + size
  // The cell holds the start of the payload, and the number of the first overflow page.
  const minLocal = Math.floor((usable - 12) * 32 / 255) - 23
  const local = minLocal + (size - minLocal) % (usable - 4)
  return payload + (local <= maxLocal ? local : minLocal) + 4
}

/**
 * Zeroes the fragments of a B-tree page, which are gaps of up to three bytes. They keep whatever was there before: a
 * deleted row on one member, and zeroes on a member that has restored a snapshot.
 */
const zeroFragments = (page: Buffer, header: number, usable: number): void => {
  if (page[header + 7] === 0) return
  const type = page.readUInt8(header)
  const pointers = header + ((type & leafBit) === 0 ? 12 : 8)
  const cells = new Uint16Array(page.readUInt16BE(header + 3))
  for (let at = 0; at < cells.length; at++) cells[at] = page.readUInt16BE(pointers + 2 * at)
  let end = page.readUInt16BE(header + 5)
  let freeblock = page.readUInt16BE(header + 1)
  const zeroUpTo = (next: number) => {
    // Keep the header of each freeblock, because damage to it would make a later write overwrite a row.
    for (; freeblock >= end && freeblock < next; freeblock = page.readUInt16BE(freeblock)) {
      page.fill(0, end, freeblock)
      end = freeblock + 4
    }
    if (end < next) page.fill(0, end, next)
  }
  for (const start of cells.sort()) {
    zeroUpTo(start)
    end = Math.max(end, cellEnd(page, type, start, usable))
  }
  zeroUpTo(usable)
}

export interface Pages {
  readonly pageSize: number
  /** The page of the internal table, which holds the member's disk ID. */
  readonly ownPage: number
  readonly isBTree: (number: number) => boolean
  /** Returns the next scrubbed pages, or no bytes at the end. The bytes are overwritten. */
  readonly next: () => Buffer
}

/** Returns a SHA-256 hash in hexadecimal. It may throw for a corrupt page. */
export const hashPages = ({ isBTree, next, ownPage, pageSize }: Pages): string => {
  const hash = createHash("sha256")
  let bytes = next()
  const usable = pageSize - bytes.readUInt8(20)
  // The header counts the commits, which depend on batching, and names the SQLite version of the last one. Its
  // schema cookie also counts a `VACUUM` that was repeated after a crash.
  bytes.fill(0, 24, 28).fill(0, 40, 44).fill(0, 92, headerBytes)
  for (let number = 1; bytes.length > 0; bytes = next()) {
    for (let at = 0; at < bytes.length; at += pageSize, number++) {
      const page = bytes.subarray(at, at + pageSize)
      if (number === ownPage) page.fill(0)
      else if (isBTree(number)) zeroFragments(page, number === 1 ? headerBytes : 0, usable)
    }
    hash.update(bytes)
  }
  return hash.digest("hex")
}
