/** Older versions sample the ends of a table with `ORDER BY`, so the key scan must return the same rows. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { firstRows } from "../../../../src/internal/sqlite/hashes/keyScan.ts"

const values = ["1", "2.5", "-3", "'a'", "'A'", "'b'", "'7'", "''", "x'00'", "x''", "9007199254740993", "'ä'"]
const types = ["", "INTEGER", "TEXT", "REAL", "TEXT COLLATE NOCASE", "NUMERIC"]
const columns = ["value", "\"b ?\"", "\"1\""]

it("returns the same rows as ORDER BY for any key", () => {
  const random = new SeededRandom(Seeds.first)
  for (let round = 0; round < 300; round++) {
    const connection = new SqliteConnection(new DatabaseSync(":memory:"))
    const key = columns.toReversed().slice(random.between(0, 3))
    const table = `CREATE TABLE "t'" (${columns.map((name) => `${name} ${random.pick(types)}`)},
      PRIMARY KEY (${key.map((name) => `${name} ${random.pick(["ASC", "DESC"])}`)})) WITHOUT ROWID`
    connection.control(table)
    const some = values.slice(random.between(0, values.length))
    for (let left = random.between(0, 100); left > 0; left--) {
      connection.control(`INSERT OR IGNORE INTO "t'" VALUES (${columns.map(() => random.pick(some))})`)
    }
    for (const direction of ["ASC", "DESC"] as const) {
      const sorted = `SELECT * FROM "t'" ORDER BY ${key.map((name) => `${name} ${direction}`)} LIMIT 16`
      const found = [...firstRows(connection, "t'", direction, 16)]
      assert.deepStrictEqual(found, [...connection.iterate(sorted)], table)
    }
  }
})

it("returns the same rows as ORDER BY if a key contains invalid UTF-8", () => {
  const connection = new SqliteConnection(new DatabaseSync(":memory:"))
  connection.control("CREATE TABLE t (a, b, PRIMARY KEY (a, b DESC)) WITHOUT ROWID")
  connection.control("INSERT INTO t VALUES ('a', 1), (CAST(x'ff' AS TEXT), 2)")
  assert.strictEqual([...firstRows(connection, "t", "ASC", 16)][0]?.["a"], "a")
  connection.control("INSERT INTO t VALUES (CAST(x'80' AS TEXT), 3), ('é', 4), (char(65533), 5), ('a' || char(0), 6)")
  for (const direction of ["ASC", "DESC"] as const) {
    const sorted = connection.iterate(`SELECT * FROM t ORDER BY a ${direction}, b ${direction}`)
    assert.deepStrictEqual([...firstRows(connection, "t", direction, 16)], [...sorted])
  }
})
