/** The hash of a range at format version 5. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { Executor } from "../../../../src/internal/sqlite/database/executor.ts"
import { RowHash } from "../../../../src/internal/sqlite/hashes/rowHash.ts"

const open = (sql: string) => {
  const database = new DatabaseSync(":memory:")
  database.exec(sql)
  const { connection } = new Executor(database)
  connection.upgrade(5)
  const rows = new RowHash(connection)
  const range = (maxBytes = 1e9) => rows.ofRange({ table: "t", after: [], maxBytes, maxKeyBytes: 100 })
  const hashAfter = (change: string) => {
    database.exec(change)
    return range()[0][0]
  }
  return { range, hashAfter }
}

const values = `NULL; 0; 0.0; -0.0; '0'; x'30'; ''; x''; 'null'; 0.3; 0.1 + 0.2; 9e999; 9007199254740992;
  9007199254740993; char(0); char(0, 97); CAST(x'ff00' AS TEXT); CAST(x'fe00' AS TEXT); zeroblob(2000);
  CAST(zeroblob(2000) AS TEXT); hex(zeroblob(2000)) || 'a'; hex(zeroblob(2000)) || 'b'`.split(";")

it.each(["UTF-8", "UTF-16le"])("each value in the last column of a wide table has its own hash in %s", (encoding) => {
  const columns = Array.from({ length: 130 }, (_, at) => `x${at}`)
  const { hashAfter } = open(
    `PRAGMA encoding = '${encoding}'; CREATE TABLE t (${columns}); INSERT INTO t DEFAULT VALUES`
  )
  const hashes = () => values.map((value) => hashAfter(`UPDATE t SET x129 = ${value}`))
  assert.strictEqual(new Set([...hashes(), ...hashes()]).size, values.length)
  assert.notInclude(hashes(), hashAfter("UPDATE t SET rowid = 2"))
})

it.each(["TABLE t (id PRIMARY KEY, a, b, v) WITHOUT ROWID", "VIRTUAL TABLE t USING rtree (id, a, b, +v)"])(
  "a range of %s covers its first and last row, and ends by the size of its values",
  (definition) => {
    const { hashAfter, range } = open(`CREATE ${definition};
      WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000) INSERT INTO t SELECT i, 0, 1, zeroblob(5000) FROM n`)
    assert.deepStrictEqual(range(10_000)[1], [999n])
    assert.strictEqual(new Set([0, 1, 1000].map((id) => hashAfter(`UPDATE t SET b = 2 WHERE id = ${id}`))).size, 3)
  }
)
