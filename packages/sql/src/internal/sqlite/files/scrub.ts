/**
 * Zeroes the unused bytes of a database's pages, so that snapshots and backups carry no deleted rows.
 *
 * `PRAGMA secure_delete` is not used, because it would make every member overwrite all deleted content, and would miss
 * earlier deletions. The page layout is that of https://sqlite.org/fileformat2.html. A corrupt page gives a useless
 * result, but no endless loop.
 */
import { Buffer } from "node:buffer"
import { DatabaseSync } from "node:sqlite"

export const headerBytes = 100

/** The page size in a database header. */
export const pageSizeIn = (header: Buffer): number => header.readUInt16BE(16) === 1 ? 65_536 : header.readUInt16BE(16)

/** Marks a B-tree page, whose own header locates its unused bytes. */
const bTree = -1

const statistics = "temp.effect_raft_pages"

/** Must run before the read transaction that `Scrubber` uses. */
export const prepare = (database: DatabaseSync): void =>
  database.exec(`CREATE VIRTUAL TABLE ${statistics} USING dbstat(main)`)

/** SQLite never uses the page at this offset. */
const lockByteOffset = 2 ** 30

const roots = "SELECT 1 AS rootpage UNION ALL SELECT CAST(rootpage AS REAL) FROM main.sqlite_schema WHERE rootpage > 0"

type ReadPage = (number: number) => Buffer

/** `start` is the offset of the B-tree page's header. */
const isLeaf = (page: Buffer, start: number): boolean => (page.readUInt8(start) & 8) !== 0

/** An interior page's header has its last child, and each of its cells starts with another. */
const childrenOf = (page: Buffer, start: number): ReadonlyArray<number> => {
  const children = [page.readUInt32BE(start + 8)]
  const end = Math.min(page.length, start + 12 + 2 * page.readUInt16BE(start + 3))
  for (let at = start + 12; at < end; at += 2) {
    const cell = page.readUInt16BE(at)
    if (cell + 4 <= page.length) children.push(page.readUInt32BE(cell))
  }
  return children
}

export class Scrubber {
  /** For each page number: `bTree`, or the number of unused bytes at the end of the page. */
  readonly #unused: Int32Array
  readonly #usableBytes: number

  /** `readPage` returns a page of the state that `database` sees. */
  constructor(database: DatabaseSync, pageCount: number, readPage: ReadPage) {
    const header = readPage(1)
    const pageSize = pageSizeIn(header)
    this.#usableBytes = pageSize - header.readUInt8(20)
    this.#unused = new Int32Array(pageCount + 1)
    let others = pageCount - (pageCount * pageSize > lockByteOffset ? 1 : 0)
    for (const { rootpage } of database.prepare(roots).all()) others -= this.#markTree(Number(rootpage), readPage)
    others -= this.#markFreelist(header.readUInt32BE(32), readPage)
    if (others > 0) this.#markOverflow(database, others)
  }

  /** Marks the pages of a B-tree, and returns their number. Its leaves have the same depth, so only one is read. */
  #markTree(root: number, readPage: ReadPage): number {
    let count = 0
    let level: Array<number> = []
    const mark = (number: number) => {
      if (number === 0 || this.#unused[number] !== 0) return
      this.#unused[number] = bTree
      level.push(number)
    }
    for (mark(root); level.length > 0;) {
      const parents = level
      level = []
      count += parents.length
      for (const number of parents) {
        const page = readPage(number)
        const start = number === 1 ? headerBytes : 0
        if (isLeaf(page, start)) break
        childrenOf(page, start).forEach(mark)
      }
    }
    return count
  }

  /** Marks the free pages, and returns their number. A trunk page has the next trunk, a count, and that many leaves. */
  #markFreelist(first: number, readPage: ReadPage): number {
    const unused = this.#unused
    const usable = this.#usableBytes
    let count = 0
    for (let number = first; number > 0 && count < unused.length; count++) {
      const trunk = readPage(number)
      const end = Math.min(usable, 8 + 4 * trunk.readUInt32BE(4))
      for (let at = 8; at + 4 <= end; at += 4, count++) unused[trunk.readUInt32BE(at)] = usable
      unused[number] = usable - end
      number = trunk.readUInt32BE(0)
    }
    return count
  }

  /** Only a leaf's cells locate its overflow pages, so this reads the database until it has found `limit` of them. */
  #markOverflow(database: DatabaseSync, limit: number): void {
    const overflow = database.prepare(`SELECT pageno, unused FROM (
      SELECT pageno, unused FROM ${statistics} WHERE pagetype = 'overflow' LIMIT ?) WHERE unused > 0`)
    for (const { pageno, unused } of overflow.iterate(BigInt(limit))) this.#unused[Number(pageno)] = Number(unused)
  }

  isBTree(number: number): boolean {
    return this.#unused[number] === bTree
  }

  /** Zeroes the unused bytes of a page in place. */
  scrub(number: number, page: Buffer): void {
    const unused = this.#unused[number] ?? 0
    const usable = this.#usableBytes
    const zero = (from: number, to: number) => page.subarray(from, Math.min(to, usable)).fill(0)
    if (unused !== bTree) return void zero(usable - unused, usable)
    const start = number === 1 ? headerBytes : 0
    zero(
      start + (isLeaf(page, start) ? 8 : 12) + 2 * page.readUInt16BE(start + 3),
      page.readUInt16BE(start + 5) || 65_536
    )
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
  using database = new DatabaseSync(":memory:")
  database.deserialize(bytes)
  prepare(database)
  const scrubber = new Scrubber(database, image.length / size, pageAt)
  for (let number = 1; number <= image.length / size; number++) scrubber.scrub(number, pageAt(number))
  return bytes
}
