import { assert, it } from "@effect/vitest"
import { spawnSync } from "node:child_process"

const source = (path: string) => JSON.stringify(new URL(`../src/internal/${path}`, import.meta.url).href)

const program = `
import { DatabaseSync } from "node:sqlite"
import { SqliteConnection } from ${source("database/sqliteConnection.ts")}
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
