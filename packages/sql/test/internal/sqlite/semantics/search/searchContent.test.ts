import { assert, it } from "@effect/vitest"
import { Attachment } from "../../../../../src/internal/statements/protocol/attachment.ts"
import { command, OneDatabase, request, summarize } from "../../../../OneDatabase.ts"

const databaseWith = (options: string, ...setup: ReadonlyArray<string>) => {
  const one = new OneDatabase(undefined, 5)
  const all = [`CREATE VIRTUAL TABLE f USING fts5(a, ${options})`, "CREATE TABLE t (a)", ...setup]
  assert.deepStrictEqual(one.run(...all).map(summarize), all.map(() => [[]]))
  return one
}

const stale = "INSERT INTO f (rowid, a) VALUES (1, 'word')"

it.each([
  ["t", "SELECT highlight(f, 0, '', '') FROM f('word')", ["INSERT INTO t (rowid) SELECT 'text' FROM f('word')"]],
  ["t", "SELECT * FROM f", ["DROP TABLE t", "SELECT * FROM f"]],
  ["t", "SELECT * FROM f('word')", ["DROP TABLE t", "SELECT * FROM f('word')"]],
  ["v", "SELECT * FROM f", ["INSERT INTO t SELECT * FROM f"]]
])("a query does not change a later error: content = %s, %s", (content, query, statements) => {
  const errorAfter = (sql: string) => {
    const one = databaseWith(`content = ${content}`, "CREATE VIEW v AS SELECT 1 AS rowid, total_changes() AS a", stale)
    one.read(sql)
    return summarize(one.apply(command(...statements.map((each) => request(each))))[0])
  }
  assert.isString(errorAfter(query))
  assert.strictEqual(errorAfter(query), errorAfter("SELECT 1"))
})

it("a rollback after a row without words does not change the next segment", () => {
  const indexAfter = (sql: string) => {
    const one = databaseWith("content = '', contentless_delete = 1", "INSERT INTO f (rowid, a) VALUES (7, '')")
    one.begin().execute(sql)
    one.run(stale)
    return one.value("SELECT hex(substr(block, 5)) FROM f_data WHERE id = 10")
  }
  assert.strictEqual(indexAfter(stale), indexAfter("SELECT 1"))
})

it("ORDER BY rank rejects a write for a stale index, and throws for a corrupt page", () => {
  const one = databaseWith("content = t, columnsize = 0", stale, "CREATE TABLE u (a CHECK (a > 0))")
  const write = "INSERT INTO u SELECT rowid FROM f('word') ORDER BY rank"
  const [ranked, checked] = one.run(write, "INSERT INTO u VALUES (0)").map(summarize)
  assert.include(ranked, "'rebuild'")
  assert.include(checked, "CHECK")
  const start = (Number(one.value("SELECT rootpage FROM sqlite_schema WHERE name = 't'")) - 1) * 4096
  const image = one.database.serialize().fill(0xff, start, start + 8)
  one.database.beginRestore(Number.MAX_SAFE_INTEGER)
  one.database.writeRestore(new Attachment([image]))
  one.database.finishRestore()
  assert.throws(() => one.run(write), /page \d+/)
})
