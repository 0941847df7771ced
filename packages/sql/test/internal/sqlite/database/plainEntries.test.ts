import { assert, it } from "vitest"
import { definitionsQuery } from "../../../../src/internal/client/transactions/schemaCopy.ts"
import { batchOf } from "../../../../src/internal/sqlite/database/committedBatch.ts"
import { groupsOf } from "../../../../src/internal/sqlite/database/plainEntries.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import type { Command, Value } from "../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const open = () => {
  const one = new OneDatabase(new MemoryStore(), 5)
  one.run(
    "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, label TEXT, n INTEGER CHECK (n + 1 > 0), price REAL, " +
      "loose, code INTEGER UNIQUE, at TEXT DEFAULT CURRENT_TIMESTAMP)",
    "CREATE TABLE child (parent REFERENCES t ON DELETE CASCADE)",
    "CREATE TABLE defaulted (n, label TEXT DEFAULT (1.1 * 3), price REAL DEFAULT '0.1')",
    "CREATE TABLE generated (price REAL, label TEXT AS (price) STORED)",
    "CREATE TABLE indexed (label)",
    "CREATE INDEX lowered ON indexed (lower(label))",
    "CREATE TABLE parent (id INTEGER PRIMARY KEY)",
    "CREATE TABLE audited (parent REFERENCES parent ON DELETE CASCADE)",
    "CREATE TRIGGER audit AFTER DELETE ON Audited BEGIN UPDATE t SET label = price; END",
    "CREATE VIEW first AS SELECT id FROM t LIMIT 1",
    "CREATE VIRTUAL TABLE search USING fts5 (body)",
    "INSERT INTO t (id, n) VALUES (1, 1)"
  )
  return one
}

const logged = (one: OneDatabase, commands: ReadonlyArray<Command>) =>
  commands.map((each, at) => ({ position: { term: 1, index: one.database.applied + 1 + at }, payload: encodeV2(each) }))

const isPlain = (one: OneDatabase, each: Command) => one.database.admit(batchOf(logged(one, [each]))).length === 0

type Case = readonly [sql: string, ...params: ReadonlyArray<Value>]

const shared = open()

it.for<Case>([
  ["INSERT INTO t (label, n, price) VALUES (?, ?, ?), ('v1.5 | limit', -1, x'00')", "10.0.0.1", 350, 2n ** 62n],
  ["INSERT INTO t (label) VALUES (?) RETURNING *", "9223372036854775807"],
  ["INSERT INTO t (id, n) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET n = t.n + excluded.n, label = excluded.label"],
  [`UPDATE t SET "n" = "t"."n" - ?, label = 'price' WHERE n >= ? AND id IN (1, 2)`, 1, 1],
  ["UPDATE t SET code = 5 WHERE id = 1"],
  ["DELETE FROM t WHERE n BETWEEN 1 AND id AND label <> ? RETURNING id", "ada"],
  ["SELECT count(*) FROM t"],
  ["SELECT n FROM t WHERE id = ? LIMIT ?", 1, 1],
  ["SELECT n FROM t WHERE code = ? AND n > 0 LIMIT 1", 1],
  [definitionsQuery],
  ["INSERT INTO missing VALUES (1)"],
  ["CREATE TABLE u (name VARCHAR(20) DEFAULT (datetime('now')))"],
  ["CREATE INDEX by_n ON t (n)"],
  ["ALTER TABLE t ADD COLUMN more TEXT NOT NULL DEFAULT ''"],
  ["DROP TABLE child"]
])("is plain: %s", ([sql, ...params]) => {
  assert.isTrue(isPlain(shared, command(request(sql, ...params))))
})

it.for<Case>([
  ["INSERT INTO t (label) VALUES (?)", 1.1 * 3],
  ["INSERT INTO t (label) VALUES (?)", 1_234_567_890_123_456],
  ["INSERT INTO t (price) VALUES (?)", "0.1"],
  ["INSERT INTO t (price) VALUES (?)", "9223372036854775808"],
  ["INSERT INTO t (price) VALUES (0.1)"],
  ["INSERT INTO t (label) VALUES (? / ?)", 1, 3],
  ["INSERT INTO t (label) VALUES (json_array(1))"],
  ["INSERT INTO t (label) SELECT price FROM t"],
  ["INSERT INTO t (id) VALUES (1) ON CONFLICT DO UPDATE SET n = 1, label = price"],
  ["INSERT INTO defaulted (n, price) VALUES (1, 1)"],
  ["INSERT INTO defaulted (n, label) VALUES (1, 'a')"],
  ["INSERT INTO generated VALUES (1)"],
  ["INSERT INTO indexed VALUES ('a')"],
  ["INSERT INTO search VALUES ('a')"],
  ["UPDATE t SET label = [price]"],
  ["UPDATE t SET (label, n) = (price, 1)"],
  ["UPDATE t SET label = label + 1"],
  ["UPDATE t SET label = -label"],
  ["UPDATE t SET loose = loose * 2"],
  ["UPDATE t SET price = price || ''"],
  ["UPDATE t SET price = CAST(price AS TEXT)"],
  ["UPDATE t SET n = parent FROM child"],
  ["UPDATE t SET code = code + 1"],
  ["UPDATE parent SET id = id + 1"],
  ["UPDATE OR FAIL t SET n = n - 1"],
  ["DELETE FROM t WHERE label = ? / 3", 1],
  ["DELETE FROM t WHERE price BETWEEN 1 AND label"],
  ["DELETE FROM t WHERE id IN first"],
  ["DELETE FROM parent"],
  ["SELECT id FROM t LIMIT 1"],
  ["SELECT n FROM t WHERE id IN (1, 2) LIMIT 1"],
  ["SELECT n FROM t WHERE id = 1 OR code = 2 LIMIT 1"],
  ["SELECT n FROM t WHERE code IS NULL LIMIT 1"],
  ["SELECT n FROM t ORDER BY id DESC LIMIT 1"],
  ["CREATE TABLE u AS SELECT id FROM t"],
  ["CREATE INDEX formatted ON t (quote(price))"],
  ["ALTER TABLE t ALTER COLUMN n SET NOT NULL"],
  ["ALTER TABLE t ADD CHECK (n > 0)"],
  ["INSERT INTO t OF ANOTHER VERSION"],
  ["ANALYZE"]
])("is not plain: %s %s", ([sql, ...params]) => {
  assert.isFalse(isPlain(shared, command(request(sql, ...params))))
})

it("a transaction is plain unless its replay conflicts, and the check changes nothing", () => {
  const one = open()
  const transaction = one.begin()
  transaction.execute("SELECT n FROM t")
  transaction.execute("UPDATE t SET n = 2")
  const first = { ...transaction.command(), id: "first" }
  assert.deepStrictEqual([isPlain(one, first), one.value("SELECT n FROM t")], [true, 1])
  one.apply(first)
  // A repeated commit only returns its first reply.
  assert.deepStrictEqual([isPlain(one, first), isPlain(one, transaction.command())], [true, false])
})

it("a statement is judged with the schema that the earlier statements and entries have left", () => {
  const one = open()
  const steps = [request("CREATE TABLE u (label TEXT DEFAULT (1.1 * 3))"), request("INSERT INTO u DEFAULT VALUES")]
  assert.isFalse(isPlain(one, command(...steps)))
  const entries = logged(one, [...steps, ...steps.slice(1)].map((step) => command(step)))
  assert.deepStrictEqual(groupsOf(entries).map(({ length }) => length), [1, 2])
})
