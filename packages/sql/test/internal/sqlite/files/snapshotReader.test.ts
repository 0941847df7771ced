/** Reading a live database page by page, and the integrity check. The oracle is SQLite's own view of the same state. */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { scrubImage } from "../../../../src/internal/sqlite/files/scrub.ts"
import { SnapshotReader } from "../../../../src/internal/sqlite/files/snapshotReader.ts"
import { checkpoint } from "../../../../src/internal/sqlite/files/wal.ts"
import { findCorruption } from "../../../../src/internal/sqlite/integrity/integrity.ts"
import { dumpOf, dumpOfFile } from "../../../dump.ts"
import { createDocs, leafIn } from "./corruption.ts"

const schema = `CREATE TABLE effect_raft (id INTEGER PRIMARY KEY, term, position, second, sample);
  INSERT INTO effect_raft VALUES (0, 1, 7, 0, '');
  CREATE TABLE t (key, body); CREATE INDEX by_body ON t (body); CREATE TABLE w (key PRIMARY KEY, body) WITHOUT ROWID`

/** Inserts rows of many sizes. Deletes those that say "secret", also with their table. */
const churn = Effect.fnUntraced(function*(database: DatabaseSync) {
  database.exec("BEGIN; CREATE TABLE dropped (body)")
  for (let n = 0; n < 150; n++) {
    const [key, length] = [yield* Random.nextIntBetween(0, 1e9), 2 ** (11 * (yield* Random.next))]
    const body = (n % 2 === 0 ? "secret" : "public").repeat(length)
    for (const table of ["t", "w"]) database.prepare(`REPLACE INTO ${table} VALUES (?, ?)`).run(key, body)
    database.prepare("INSERT INTO dropped VALUES (?)").run("secret".repeat(length))
    if (n % 50 === 49) database.exec("DELETE FROM t WHERE body > 's'; DELETE FROM w WHERE body > 's'")
  }
  database.exec("DROP TABLE dropped; COMMIT")
})

it.effect.each(
  [
    ["PRAGMA page_size = 512", true],
    ["PRAGMA page_size = 4096", false],
    ["PRAGMA page_size = 65536", true],
    ["PRAGMA auto_vacuum = INCREMENTAL", true]
  ] as const
)(
  "the pages are those of the opened state, without deleted rows (%s, older reader: %s)",
  ([setting, hasOlderReader]) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [file, copy] = [join(directory, "app.db"), join(directory, "copy.db")]
      const [writer, older] = [new DatabaseSync(file), new DatabaseSync(file)]
      writer.exec(`${setting}; PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; ${schema}`)
      yield* churn(writer)
      if (hasOlderReader) older.exec("BEGIN; SELECT 1 FROM t")
      yield* churn(writer)
      const expected = dumpOf(writer)
      const reader = new SnapshotReader(file, () => new DatabaseSync(file, { readOnly: true }))
      assert.strictEqual(reader.open(), 7)
      const frames = checkpoint(writer)
      assert.strictEqual(frames.checkpointed < frames.total, hasOlderReader)

      older.close()
      yield* churn(writer)
      checkpoint(writer)
      yield* churn(writer)
      reader.locate(frames)
      const chunks: Array<Uint8Array> = []
      while (chunks.at(-1)?.length !== 0) chunks.push(Buffer.from(reader.next()))
      writeFileSync(copy, Buffer.concat(chunks))

      assert.isUndefined(reader.check())
      assert.isFalse(Buffer.concat(chunks).includes("secret"))
      assert.isTrue(dumpOfFile(copy) === expected)
      const restored = new DatabaseSync(copy)
      assert.strictEqual(restored.prepare("PRAGMA integrity_check").get()?.["integrity_check"], "ok")
      for (const database of [restored, writer]) database.close()
    })
)

const deserialize = (bytes: Uint8Array): DatabaseSync => {
  const database = new DatabaseSync(":memory:")
  database.deserialize(bytes)
  return database
}

it.effect("the image of an in-memory database has its rows, and no deleted ones", () =>
  Effect.gen(function*() {
    const database = new DatabaseSync(":memory:")
    database.exec(schema)
    yield* churn(database)
    assert.isTrue(Buffer.from(database.serialize()).includes("secret"))
    const image = scrubImage(database.serialize())
    assert.isFalse(Buffer.from(image).includes("secret"))
    assert.isTrue(dumpOf(deserialize(image)) === dumpOf(database))
  }))

it("the integrity check finds an invalid page, and a changed value that an index contains", () => {
  const database = new DatabaseSync(":memory:")
  database.exec(`${createDocs}; CREATE TABLE named (name UNIQUE); INSERT INTO named VALUES ('needle')`)
  const [page, value] = [Buffer.from(database.serialize()), Buffer.from(database.serialize())]
  page[leafIn(page)] = 0x4d
  value.write("noodle", value.indexOf("needle"))
  assert.isUndefined(findCorruption(database))
  assert.isString(findCorruption(deserialize(page)))
  assert.include(findCorruption(deserialize(value)), "missing from index")
})

it.each([
  ["(name PRIMARY KEY) WITHOUT ROWID", "zeedle", "not in PRIMARY KEY order"],
  ["(name TEXT COLLATE NOCASE UNIQUE)", "Needle", "values differ from index"]
])("the integrity check finds a changed key in the table %s", (definition, changed, finding) => {
  const database = new DatabaseSync(":memory:")
  database.exec(`CREATE TABLE named ${definition}; INSERT INTO named VALUES ('a'), ('needle'), ('p')`)
  const bytes = Buffer.from(database.serialize())
  bytes.write(changed, bytes.indexOf("needle"))
  assert.isUndefined(findCorruption(database))
  assert.include(findCorruption(deserialize(bytes)) ?? "", finding)
})

it.each(["index_list", "index_xinfo", "table_xinfo"])("a table named pragma_%s does not hide corruption", (name) => {
  const database = new DatabaseSync(":memory:")
  database.exec(
    `CREATE TABLE named (name UNIQUE); INSERT INTO named VALUES ('needle'); CREATE TABLE pragma_${name} (n)`
  )
  const bytes = Buffer.from(database.serialize())
  bytes.write("noodle", bytes.indexOf("needle"))
  assert.include(findCorruption(deserialize(bytes)), "missing from index")
})

it("the integrity check finds a record whose header does not match its size", () => {
  const database = new DatabaseSync(":memory:")
  database.exec("CREATE TABLE notes (text TEXT); INSERT INTO notes VALUES ('needle')")
  const bytes = Buffer.from(database.serialize())
  const serialType = bytes.indexOf("needle") - 1
  bytes.writeUInt8(bytes.readUInt8(serialType) ^ 2, serialType)
  assert.throws(() => deserialize(bytes).prepare("SELECT * FROM notes").all(), /malformed/)
  assert.include(findCorruption(deserialize(bytes)) ?? "", "malformed")
})

it.each([
  "CREATE TABLE c (n); CREATE VIRTUAL TABLE s USING fts4(content=c); ALTER TABLE c RENAME TO d",
  "CREATE TABLE c (n); ALTER TABLE c ADD m TEXT AS (unknown_function(n))",
  "CREATE TABLE c (n); ALTER TABLE c ADD m TEXT AS (n COLLATE unknown_collation = 1)",
  "CREATE VIRTUAL TABLE r USING rtree(id, low, high); UPDATE r_node SET data = x''"
])("a table whose check cannot be compiled does not hide corruption in other tables: %s", (definition) => {
  const database = new DatabaseSync(":memory:", { defensive: false })
  database.exec(`${definition}; ${createDocs}`)
  const bytes = Buffer.from(database.serialize())
  assert.isUndefined(findCorruption(deserialize(bytes)))
  const leaf = database.prepare("SELECT pageno FROM dbstat WHERE name = 'docs' AND pagetype = 'leaf'").get()
  bytes.writeUInt16BE(0, (Number(leaf?.["pageno"]) - 1) * 4096 + 3)
  assert.isString(findCorruption(deserialize(bytes), "quick_check"))
})

it("many harmless findings do not hide corruption", () => {
  const database = new DatabaseSync(":memory:")
  database.function("abs", { deterministic: true }, (n) => Number(n) + 0.5)
  database.exec(`CREATE TABLE a (name UNIQUE); CREATE TABLE t (n); CREATE TABLE b (name UNIQUE);
    CREATE INDEX i ON t (abs(n)); INSERT INTO a VALUES ('needle'); INSERT INTO b VALUES ('thread');
    WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c LIMIT 10001) INSERT INTO t SELECT n FROM c`)
  assert.isUndefined(findCorruption(deserialize(database.serialize())))
  for (const value of ["needle", "thread"]) {
    const bytes = Buffer.from(database.serialize())
    bytes.write("z", bytes.indexOf(value))
    assert.include(findCorruption(deserialize(bytes)) ?? "", "missing from index")
  }
})

it("a generated column whose value is too large does not fail the check, and with it every snapshot", () => {
  const database = new DatabaseSync(":memory:")
  database.exec(
    "CREATE TABLE t (n); INSERT INTO t VALUES (3e9); ALTER TABLE t ADD COLUMN padding TEXT AS (zeroblob(n))"
  )
  assert.isUndefined(findCorruption(database))
})

it("a generated column that fails does not hide corruption in other tables", () => {
  const failing = (name: string) =>
    `CREATE TABLE ${name} (doc); INSERT INTO ${name} VALUES (''); ALTER TABLE ${name} ADD key TEXT AS (doc ->> 'key')`
  const database = new DatabaseSync(":memory:")
  database.exec(`PRAGMA auto_vacuum = FULL; ${failing("a")}; CREATE TABLE "it's" (name UNIQUE); ${failing("\"5\"")};
    INSERT INTO "it's" VALUES ('needle'); CREATE VIRTUAL TABLE s USING fts5(text);
    CREATE TABLE w (key PRIMARY KEY, n UNIQUE) WITHOUT ROWID; INSERT INTO w VALUES (1, 1), (2, 2)`)
  const bytes = Buffer.from(database.serialize())
  bytes.write("noodle", bytes.indexOf("needle"))
  assert.isUndefined(findCorruption(database))
  assert.include(findCorruption(deserialize(bytes)) ?? "", "missing from index")
})

it.each([
  "CREATE TABLE t (n CHECK (abs(n) > 5))",
  "CREATE TABLE t (n); CREATE INDEX i ON t (abs(n))",
  "CREATE TABLE t (n); CREATE INDEX i ON t (n) WHERE abs(n) > 5",
  "CREATE TABLE t (n, m AS (abs(n))); CREATE INDEX i ON t (m)",
  "CREATE TABLE t (n); CREATE INDEX i ON t (other(n))",
  "CREATE TABLE t (n); CREATE VIRTUAL TABLE s USING fts4(n, content=t)"
])("a function that now computes other values is no corruption: %s", (definition) => {
  const database = new DatabaseSync(":memory:")
  for (const name of ["abs", "other"]) database.function(name, { deterministic: true }, (n) => Number(n) + 8)
  database.exec(`${definition}; INSERT INTO t VALUES (1)`)
  assert.isUndefined(findCorruption(deserialize(database.serialize())))
})
