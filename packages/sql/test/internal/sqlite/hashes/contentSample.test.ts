/** Sampled content hashes for the divergence check. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import { encode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../../OneDatabase.ts"

/** Applies a statement in the given second of cluster time and returns the sample. */
const applyIn = (database: Database, second: number, sql: string): string => {
  const bytes = encode(command({ ...request(sql), seed: `${second}` }))
  const times = [second * 1000]
  const { sampled } = database.apply({ terms: [1], indexes: [second], times, ends: [bytes.length], bytes })
  return `${sampled?.second} ${sampled?.hash}`
}

const schema = [
  "CREATE TABLE t (id INTEGER PRIMARY KEY, text)",
  "CREATE TABLE plain (text)",
  "CREATE TABLE keys (key TEXT PRIMARY KEY, n) WITHOUT ROWID",
  "CREATE VIRTUAL TABLE f USING fts5(text)",
  "CREATE TABLE odd (text, broken AS (json(text)))",
  "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60) SELECT i, hex(i) FROM n",
  "INSERT INTO plain VALUES (1), (NULL), (zeroblob(10))",
  "INSERT INTO keys VALUES ('a', 1), ('b', 2)",
  "INSERT INTO f VALUES ('some words')",
  "INSERT INTO odd VALUES ('no json')"
]

it.effect.each([
  "UPDATE t SET text = 'another' WHERE id = 30",
  "DELETE FROM t WHERE id = 1",
  "INSERT INTO plain VALUES (2)",
  "UPDATE keys SET n = 3 WHERE key = 'b'",
  "CREATE TABLE more (n)"
])("samples detect a change by another process: %s", (sql) =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const files = ["one.db", "two.db"].map((name) => join(directory, name))
    const databases = files.map((file) => new Database(new FileStore(file)))
    const all = (second: number, sql: string) => databases.map((database) => applyIn(database, second, sql))
    for (const [offset, sql] of schema.entries()) {
      const [one, two] = all(offset + 1, sql)
      assert.strictEqual(two, one)
    }
    const other = new DatabaseSync(files[1]!)
    other.exec(sql)
    other.close()
    const [one, two] = all(100, "SELECT 1")
    assert.notStrictEqual(two, one)
    for (const database of databases) database.close()
  }))

it.each([
  ["row ids beyond the safe integer range", [
    "CREATE TABLE t (id INTEGER PRIMARY KEY)",
    "INSERT INTO t VALUES (-9007199254740993), (1320000000000000001)"
  ]],
  ["a failing generated column named rowid", [
    "CREATE TABLE t (text)",
    "INSERT INTO t VALUES ('no json')",
    "ALTER TABLE t ADD COLUMN rowid AS (json(text))"
  ]],
  ["a generated column that depends on the time", [
    "CREATE TABLE t (at, day AS (date(at)))",
    "INSERT INTO t VALUES ('now')"
  ]]
])("sampling succeeds and is deterministic with %s", (_, statements) => {
  const databases = [new Database(new MemoryStore()), new Database(new MemoryStore())] as const
  for (const database of databases) statements.forEach((sql, offset) => applyIn(database, offset + 1, sql))
  databases[0].read({ ...request("SELECT 1"), at: 0 })
  assert.strictEqual(applyIn(databases[0], 100, "SELECT 1"), applyIn(databases[1], 100, "SELECT 1"))
})

// SQLite fails on a zeroed page, which reveals whether a sample scans the whole table.
it.effect.each([
  "(id INTEGER PRIMARY KEY, text)",
  "(id, text)",
  "(id PRIMARY KEY, text) WITHOUT ROWID",
  "(id PRIMARY KEY DESC, text) WITHOUT ROWID",
  "(id, text, PRIMARY KEY (text, id)) WITHOUT ROWID",
  "(id, text, owner DEFAULT 1, PRIMARY KEY (owner, id DESC)) WITHOUT ROWID"
])("samples do not read the middle of a large table: %s", (columns) =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    const before = new Database(new FileStore(file))
    applyIn(before, 1, `CREATE TABLE t ${columns}`)
    const numbers = "WITH RECURSIVE n(i) AS (SELECT 10000 UNION ALL SELECT i + 1 FROM n WHERE i < 30000)"
    applyIn(before, 2, `INSERT INTO t (id, text) ${numbers} SELECT i, 'row ' || i FROM n`)
    before.close()
    const whole = readFileSync(file)
    const page = Math.floor(whole.indexOf("row 20000") / 4096) * 4096
    const [one, two] = [whole, Buffer.from(whole).fill(0, page, page + 4096)].map((bytes) => {
      writeFileSync(file, bytes)
      const database = new Database(new FileStore(file))
      const sample = applyIn(database, 3, "CREATE TABLE more (n)")
      database.close()
      return sample
    })
    assert.strictEqual(two, one)
  }))
