import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { SqliteConnection } from "../src/internal/database/connection/sqliteConnection.ts"
import { RowHash } from "../src/internal/divergence/rowHash.ts"

const source = (path: string) => JSON.stringify(new URL(`../src/internal/${path}`, import.meta.url).href)

const program = `
import { DatabaseSync } from "node:sqlite"
import { SqliteConnection } from ${source("database/connection/sqliteConnection.ts")}
import { RowHash } from ${source("divergence/rowHash.ts")}
const database = new DatabaseSync(":memory:")
database.exec(\`CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60000)
  SELECT i, 'a' || i AS a, 'b' || i AS b, 'c' || i AS c, 'd' || i AS d FROM n\`)
console.log(new RowHash(new SqliteConnection(database)).ofDatabase())`

it("hashes a table whose rows do not fit in the heap, with the result of older versions", () => {
  const args = ["--max-old-space-size=32", "--max-semi-space-size=2", "--input-type=module", "--eval", program]
  const { stderr, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" })
  assert.strictEqual(stdout.trim(), "4f121d3d0ed22558", stderr)
})

it("hashes the rows in the file, and not those in the page cache", ({ onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), "effect-raft-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, "app.db")
  using database = new DatabaseSync(file)
  database.exec("PRAGMA journal_mode = WAL; CREATE TABLE t AS SELECT 'right' AS a; PRAGMA wal_checkpoint(TRUNCATE)")
  const rows = new RowHash(new SqliteConnection(database))
  database.exec("BEGIN IMMEDIATE")
  const before = rows.ofDatabase()
  assert.strictEqual(rows.ofDatabase(), before)
  writeFileSync(file, readFileSync(file, "latin1").replace("right", "wrong"), { encoding: "latin1", flag: "r+" })
  assert.notStrictEqual(rows.ofDatabase(), before)
})
