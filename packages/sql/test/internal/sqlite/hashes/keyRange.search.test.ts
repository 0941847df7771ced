/** The row hash is a sum, so a table's ranges must add up to the hash of one full scan. */
import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"
import type { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { Executor } from "../../../../src/internal/sqlite/database/executor.ts"
import { contentsOf, RowHash } from "../../../../src/internal/sqlite/hashes/rowHash.ts"
import type { Value } from "../../../../src/internal/statements/protocol/statement.ts"

const values = `WITH v(x) AS (VALUES (0), (-9223372036854775808), (9223372036854775807), (9007199254740993), (1.5),
  (9e999), (''), ('1'), ('a'), ('B'), ('a '), ('é'), ('a' || char(0) || 'b'), (CAST(x'ffd8' AS TEXT)),
  (CAST(x'fffe6100' AS TEXT)), (x''), (x'00'), (x'61'))`

const pairs = `${values} INSERT OR IGNORE INTO t SELECT v.x, w.x FROM v, v AS w`

const rangesOf = (connection: SqliteConnection, maxKeyBytes = 100) => {
  const rows = new RowHash(connection)
  let [sum, count] = [0n, 0]
  for (const { name: table } of contentsOf(connection).tables) {
    let after: ReadonlyArray<Value> = []
    do {
      const [[hash], next] = rows.ofRange({ table, after, maxBytes: 1, maxKeyBytes })
      sum += BigInt(`0x${hash}`)
      after = next
      assert.isBelow(++count, 1000)
    } while (after.length > 0)
  }
  assert.strictEqual(BigInt.asUintN(64, sum).toString(16), rows.ofDatabase())
  return count
}

const encodings = ["UTF-8", "UTF-16le", "UTF-16be"]

describe.each(encodings)("in %s", (encoding) => {
  const open = (sql: string) => {
    const database = new DatabaseSync(":memory:")
    database.exec(`PRAGMA encoding = '${encoding}'; ${sql}; ANALYZE`)
    const { connection } = new Executor(database)
    connection.upgrade(4)
    return connection
  }

  const definitions = [
    "TABLE t (a, b)",
    "TABLE t (_ROWID_, rowid)",
    "TABLE t (x, k0, PRIMARY KEY (k0, x)) WITHOUT ROWID",
    "TABLE t (a TEXT, b REAL, PRIMARY KEY (a, b DESC), UNIQUE (b, a)) WITHOUT ROWID",
    "TABLE t (a INTEGER, b COLLATE RTRIM, PRIMARY KEY (a COLLATE NOCASE DESC, b)) WITHOUT ROWID",
    "TABLE t (a COLLATE NOCASE, b, PRIMARY KEY (a COLLATE BINARY)) WITHOUT ROWID",
    "TABLE t (a, b, PRIMARY KEY (a COLLATE NOCASE, a DESC, b)) WITHOUT ROWID",
    "VIRTUAL TABLE t USING fts5 (a, b)",
    "VIRTUAL TABLE t USING fts4 (a, b)"
  ]

  it.each(sampleOf(definitions, 3, encodings.indexOf(encoding)))("each row of %s can end a range", (definition) => {
    const connection = open(`CREATE ${definition}; ${pairs}`)
    assert.strictEqual(rangesOf(connection), connection.rowsOf("SELECT 1 FROM t").length + 1)
  })

  it("an R*Tree is split by row ID", () => {
    const sql = "CREATE VIRTUAL TABLE t USING rtree (id, a, b, +c); INSERT INTO t VALUES (5, 0, 1, 'x'), (-1, 2, 3, 4)"
    assert.strictEqual(rangesOf(open(sql)), 3)
  })

  it("a range does not end at a key that is too large or hidden", () => {
    const sql = "CREATE TABLE t (a PRIMARY KEY) WITHOUT ROWID; INSERT INTO t VALUES ('a'), ('large'), ('z')"
    assert.strictEqual(rangesOf(open(sql), 2), 3)
    assert.strictEqual(rangesOf(open("CREATE TABLE t (_rowid_, rowid, oid); INSERT INTO t VALUES (1, 1, 1)")), 1)
  })
})
