import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { Executor } from "../../../../src/internal/sqlite/database/executor.ts"
import { runChecked } from "../../../../src/internal/sqlite/hashes/legacy/format4/writtenRows.ts"
import { RowHash } from "../../../../src/internal/sqlite/hashes/rowHash.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const source = (path: string) => JSON.stringify(new URL(`../../../../src/internal/${path}`, import.meta.url).href)

const program = `
import { DatabaseSync } from "node:sqlite"
import { SqliteConnection } from ${source("sqlite/connection/sqliteConnection.ts")}
import { RowHash } from ${source("sqlite/hashes/rowHash.ts")}
const database = new DatabaseSync(":memory:")
database.exec(\`CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60000)
  SELECT i, 'a' || i AS a, 'b' || i AS b, 'c' || i AS c, 'd' || i AS d FROM n\`)
console.log(new RowHash(new SqliteConnection(database)).ofDatabase())`

it("hashes a table whose rows do not fit in the heap, with the result of older versions", () => {
  const args = ["--max-old-space-size=32", "--max-semi-space-size=2", "--input-type=module", "--eval", program]
  const { stderr, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
  assert.strictEqual(stdout.trim(), "4f121d3d0ed22558", stderr)
})

it.effect("hashes the rows in the file, and not those in the page cache", () =>
  Effect.map(temporaryDirectory, (folder) => {
    const file = join(folder, "app.db")
    using database = new DatabaseSync(file)
    database.exec("PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 'right' AS a; PRAGMA wal_checkpoint(TRUNCATE)")
    const rows = new RowHash(new SqliteConnection(database))
    database.exec("BEGIN IMMEDIATE")
    const before = rows.ofDatabase()
    assert.strictEqual(rows.ofDatabase(), before)
    writeFileSync(file, readFileSync(file, "latin1").replace("right", "wrong"), { encoding: "latin1", flag: "r+" })
    assert.notStrictEqual(rows.ofDatabase(), before)
  }))

it("hashes the rows of an R*Tree table since format version 4", () => {
  const hashOf = (version: 2 | 4, b: number) => {
    const one = new OneDatabase(undefined, version)
    one.run("CREATE VIRTUAL TABLE r USING rtree (id, a, b)", `INSERT INTO r VALUES (1, 0, ${b})`)
    return one.apply({ kind: "verify" })
  }
  assert.deepStrictEqual(hashOf(2, 1), hashOf(2, 2))
  assert.notDeepEqual(hashOf(4, 1), hashOf(4, 2))
})

it("a checked command has the results of an unchecked one", () => {
  const [checked, unchecked] = [true, false].map((isChecked) => {
    const one = new OneDatabase(undefined, 4)
    one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n)")
    const counters = request("SELECT changes(), last_insert_rowid()")
    return ["INSERT", "INSERT OR ROLLBACK", "INSERT OR FAIL", "REPLACE"].map((verb) =>
      one.apply({ ...command(counters, request(`${verb} INTO t VALUES (7, 1), (9, 2)`), counters), isChecked })
    )
  })
  assert.deepStrictEqual(checked, unchecked)
})

it("buffering the rows of a checked command does not change their hash", () => {
  const hashes = ([2, 4] as const).map((version) => {
    using database = new DatabaseSync(":memory:")
    const { connection } = new Executor(database)
    connection.upgrade(version)
    database.exec(`BEGIN; CREATE TABLE t (a REAL, b, ${Array.from({ length: 70 }, (_, at) => `c${at}`).join()})`)
    const insert = request("INSERT INTO t (a, b, c69) VALUES (1, 'x', x''), (0.1, 1 << 62, '1')")
    return runChecked(connection, new RowHash(connection), command(insert), () => connection.run(insert, "log"))[1]
  })
  assert.notStrictEqual(hashes[0], "0")
  assert.strictEqual(hashes[1], hashes[0])
})

it.effect("hashes a WITHOUT ROWID table itself, and not a covering index", () =>
  Effect.map(temporaryDirectory, (folder) => {
    const file = join(folder, "app.db")
    using database = new DatabaseSync(file)
    database.exec(`CREATE TABLE t (a TEXT, b TEXT, PRIMARY KEY (a, b)) WITHOUT ROWID; CREATE INDEX i ON t (b);
    CREATE TABLE u (id INTEGER PRIMARY KEY) WITHOUT ROWID; CREATE TABLE v (a UNIQUE, PRIMARY KEY (a)) WITHOUT ROWID;
    INSERT INTO t VALUES ('ann', 'right')`)
    const rows = new RowHash(new SqliteConnection(database))
    const before = rows.ofDatabase()
    writeFileSync(file, readFileSync(file, "latin1").replace("annright", "annwrong"), {
      encoding: "latin1",
      flag: "r+"
    })
    assert.notStrictEqual(rows.ofDatabase(), before)
  }))
