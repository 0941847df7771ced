import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { hashPages } from "../../../../src/internal/sqlite/files/pageHash.ts"
import { prepare, Scrubber, scrubImage } from "../../../../src/internal/sqlite/files/scrub.ts"

/** Changes the sizes of rows, which leaves fragments in tables and indexes. Some rows have overflow pages. */
const churn = (database: DatabaseSync, from: number, to: number): void => {
  database.exec("BEGIN")
  for (let n = from; n < to; n++) {
    const [id, text] = [n * n % 701 - 20, `${n}`.padEnd(n % 17 === 0 ? n * 31 % 9000 : n * 13 % 41, "x")]
    database.exec(`REPLACE INTO t VALUES (${id}, '${text}'); REPLACE INTO w VALUES (${id}, '${text}')`)
  }
  database.exec("COMMIT")
}

/** Returns the digest of a file, and overwrites the file with the bytes that were hashed. */
const normalize = (file: string, pageSize: number): string => {
  const bytes = readFileSync(file)
  using database = new DatabaseSync(file)
  prepare(database)
  const scrubber = new Scrubber(database, bytes.length / pageSize, (number) => bytes.subarray((number - 1) * pageSize))
  const chunks = [bytes]
  scrubImage(bytes)
  const next = () => chunks.pop() ?? Buffer.alloc(0)
  const digest = hashPages({ pageSize, ownPage: 0, isBTree: (number) => scrubber.isBTree(number), next })
  writeFileSync(file, bytes)
  return digest
}

const contentOf = (file: string) => {
  using database = new DatabaseSync(file)
  return ["SELECT * FROM t", "SELECT * FROM w", "PRAGMA integrity_check"].map((sql) => database.prepare(sql).all())
}

it.effect.each([512, 4096, 65_536])(
  "a restored copy keeps the digest of its source, and the digest covers all content: pages of %i bytes",
  (pageSize) =>
    Effect.map(temporaryDirectory, (directory) => {
      const [source, copy] = [join(directory, "source.db"), join(directory, "copy.db")]
      using first = new DatabaseSync(source)
      first.exec(`PRAGMA page_size = ${pageSize}; CREATE TABLE t (id INTEGER PRIMARY KEY, text);
        CREATE INDEX i ON t (text); CREATE TABLE w (id PRIMARY KEY, text) WITHOUT ROWID`)
      churn(first, 0, 1500)
      writeFileSync(copy, scrubImage(readFileSync(source)))
      using second = new DatabaseSync(copy)
      churn(first, 1500, 1700)
      churn(second, 1500, 1600)
      churn(second, 1600, 1700)
      const scrubbed = (file: string) => scrubImage(readFileSync(file)).subarray(pageSize)
      if (pageSize < 65_536) assert.notStrictEqual(Buffer.compare(scrubbed(source), scrubbed(copy)), 0)
      const content = contentOf(source)
      assert.strictEqual(normalize(source, pageSize), normalize(copy, pageSize))
      assert.deepStrictEqual(contentOf(source), content)
    })
)
