/**
 * Zeroes the unused bytes of a database's pages, so that snapshots and backups carry no deleted rows.
 *
 * `PRAGMA secure_delete` is not used, because it would make every member overwrite all deleted content, and would miss
 * earlier deletions. The page layout is that of https://sqlite.org/fileformat2.html. A corrupt page gives a useless
 * result, but no endless loop.
 */
import { Buffer } from "node:buffer"
import { DatabaseSync } from "node:sqlite"
import { closing } from "../briefAccess.ts"

export const headerBytes = 100

/** The page size in a database header. */
export const pageSizeIn = (header: Buffer): number => header.readUInt16BE(16) === 1 ? 65_536 : header.readUInt16BE(16)

/** Marks a B-tree page, whose own header locates its unused bytes. */
const bTree = -1

const statistics = "temp.effect_raft_pages"

/** Must run before the read transaction that `Scrubber` uses. */
export const prepare = (database: DatabaseSync): void =>
  database.exec(`CREATE VIRTUAL TABLE ${statistics} USING dbstat(main)`)

export class Scrubber {
  /** For each page number: `bTree`, or the number of unused bytes at the end of the page. */
  readonly #unused: Int32Array
  readonly #usableBytes: number

  /** `readPage` returns a page of the state that `database` sees. */
  constructor(database: DatabaseSync, pageCount: number, readPage: (number: number) => Buffer) {
    const header = readPage(1)
    const usable = this.#usableBytes = pageSizeIn(header) - header.readUInt8(20)
    const unused = this.#unused = new Int32Array(pageCount + 1)
    const used = database.prepare(`SELECT pageno, iif(pagetype = 'overflow', unused, ${bTree}) AS unused
      FROM ${statistics} WHERE pagetype <> 'overflow' OR unused > 0`)
    for (const row of used.iterate()) unused[Number(row["pageno"])] = Number(row["unused"])
    // Each trunk page of the freelist has the next trunk, a count, and that many leaf pages.
    for (let number = header.readUInt32BE(32), left = pageCount; number > 0 && left > 0; left--) {
      const trunk = readPage(number)
      const end = Math.min(usable, 8 + 4 * trunk.readUInt32BE(4))
      for (let at = 8; at + 4 <= end; at += 4) unused[trunk.readUInt32BE(at)] = usable
      unused[number] = usable - end
      number = trunk.readUInt32BE(0)
    }
  }

  isBTree(number: number): boolean {
    return this.#unused[number] === bTree
  }

  /** Zeroes the unused bytes of a page in place. */
  scrub(number: number, page: Buffer): void {
    const [unused = 0, usable] = [this.#unused[number], this.#usableBytes]
    const zero = (from: number, to: number) => page.subarray(from, Math.min(to, usable)).fill(0)
    if (unused !== bTree) return void zero(usable - unused, usable)
    const start = number === 1 ? headerBytes : 0
    const isLeaf = (page.readUInt8(start) & 8) !== 0
    zero(start + (isLeaf ? 8 : 12) + 2 * page.readUInt16BE(start + 3), page.readUInt16BE(start + 5) || 65_536)
    // Freeblocks are chained in ascending order. Each starts with the next offset and its own size.
    for (let before = 0, at = page.readUInt16BE(start + 1); at > before && at + 4 <= usable;) {
      zero(at + 4, at + page.readUInt16BE(at + 2))
      before = at
      at = page.readUInt16BE(at)
    }
  }
}

/** Scrubs a serialized in-memory database in place. */
export const scrubImage = (bytes: Uint8Array): Uint8Array => {
  const image = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const size = pageSizeIn(image)
  const pageAt = (number: number) => image.subarray((number - 1) * size, number * size)
  return closing(new DatabaseSync(":memory:"), (database) => {
    database.deserialize(bytes)
    prepare(database)
    const scrubber = new Scrubber(database, image.length / size, pageAt)
    for (let number = 1; number <= image.length / size; number++) scrubber.scrub(number, pageAt(number))
    return bytes
  })
}
