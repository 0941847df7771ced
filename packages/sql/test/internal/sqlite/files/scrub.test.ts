/** The oracle is SQLite's `dbstat`. Members of older versions classify every page with it, and compare the digests. */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { DatabaseSync } from "node:sqlite"
import { prepare, Scrubber } from "../../../../src/internal/sqlite/files/scrub.ts"
import { findCorruption } from "../../../../src/internal/sqlite/integrity/integrity.ts"

/** Has deep trees, an empty one, a schema of several pages, and free pages. Large values need overflow pages. */
const generate = Effect.fnUntraced(function*(database: DatabaseSync, maxLength: number) {
  database.exec(
    "CREATE TABLE t (key, body); CREATE INDEX i ON t (body); CREATE TABLE w (body PRIMARY KEY) WITHOUT ROWID"
  )
  for (let n = 0; n < 30; n++) database.exec(`CREATE TABLE empty${n} (n)`)
  for (let key = 0; key < 1000; key++) {
    const body = `${key}`.padEnd(maxLength ** (yield* Random.next), "x")
    database.exec(`INSERT INTO t VALUES (${key}, '${body}'); INSERT INTO w VALUES ('${body}')`)
  }
  database.exec("DELETE FROM t WHERE key BETWEEN 200 AND 600; DROP TABLE empty7")
})

const scrubberOf = (database: DatabaseSync, pageSize: number, onRead = () => {}) => {
  const image = Buffer.from(database.serialize())
  const pageCount = image.length / pageSize
  const scrubber = new Scrubber(database, pageCount, (number) => {
    onRead()
    return Buffer.concat([image.subarray((number - 1) * pageSize)], pageSize)
  })
  return { pageCount, scrubber }
}

it.effect.each(
  [
    [512, "NONE", 60],
    [512, "NONE", 3000],
    [512, "INCREMENTAL", 3000],
    [4096, "FULL", 60],
    [65_536, "NONE", 90_000]
  ] as const
)(
  "pages are classified as by dbstat: pages of %i bytes, auto_vacuum %s, values of up to %i bytes",
  ([pageSize, vacuum, maxLength]) =>
    Effect.gen(function*() {
      using database = new DatabaseSync(":memory:")
      database.exec(`PRAGMA page_size = ${pageSize}; PRAGMA auto_vacuum = ${vacuum}`)
      yield* generate(database, maxLength)
      prepare(database)
      const { pageCount, scrubber } = scrubberOf(database, pageSize)
      const numbers = Array.from({ length: pageCount }, (_, at) => at + 1)
      const trees = database.prepare("SELECT pageno FROM dbstat WHERE pagetype <> 'overflow' ORDER BY 1").all()
      assert.deepStrictEqual(numbers.filter((number) => scrubber.isBTree(number)), trees.map(({ pageno }) => pageno))
      const overflow = database.prepare("SELECT pageno, unused FROM dbstat WHERE pagetype = 'overflow'").all()
      assert.strictEqual(overflow.length > 0, maxLength > pageSize)
      for (const { pageno, unused } of overflow) {
        const page = Buffer.alloc(pageSize + 1, 1).fill(0, pageSize)
        scrubber.scrub(Number(pageno), page)
        assert.strictEqual(page.indexOf(0), pageSize - Number(unused))
      }
    })
)

it.effect("a database without overflow pages is classified without reading its leaves", () =>
  Effect.gen(function*() {
    using database = new DatabaseSync(":memory:")
    database.exec("PRAGMA page_size = 512")
    yield* generate(database, 60)
    let reads = 0
    // Without `prepare`, a use of `dbstat` throws.
    const { pageCount } = scrubberOf(database, 512, () => void reads++)
    assert.isBelow(reads, pageCount / 2)
  }))

it.effect("an interior page that points to itself, to page 0 or beyond the file keeps its damage", () =>
  Effect.gen(function*() {
    using database = new DatabaseSync(":memory:")
    database.exec("PRAGMA page_size = 512")
    yield* generate(database, 60)
    prepare(database)
    const root = Number(database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 't'").get()?.["rootpage"])
    for (const child of [root, 0, 2 ** 31]) {
      const image = Buffer.from(database.serialize())
      const pageAt = (number: number) => image.subarray((number - 1) * 512, number * 512)
      pageAt(root).writeUInt32BE(child, 8)
      const scrubber = new Scrubber(database, image.length / 512, pageAt)
      for (let number = 1; number <= image.length / 512; number++) scrubber.scrub(number, pageAt(number))
      using copy = new DatabaseSync(":memory:")
      copy.deserialize(image)
      assert.isString(findCorruption(copy, "quick_check"))
    }
  }))
