/** Writes that read the clock, to tables whose schema calls the same date function. Plain SQLite is the oracle. */
import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { OneDatabase, summarize } from "../../../OneDatabase.ts"

const columns = "id INTEGER, kind INTEGER, x TEXT COLLATE NOCASE, made DEFAULT (datetime('now'))"

/** A column or constraint, and further statements. `@` stands for the table's name. */
const schemas: ReadonlyArray<readonly [string, ...Array<string>]> = [
  ["y", "CREATE INDEX i ON @ (datetime(x ->> 'at')) WHERE json_valid(x)"],
  ["y", "CREATE INDEX i ON @ (CASE WHEN kind = '1' THEN datetime(x) END)"],
  ["y", "CREATE UNIQUE INDEX i ON @ (id, datetime(x) DESC) WHERE kind = '1'"],
  ["y", "CREATE INDEX i ON @ (id) WHERE kind = 2 AND datetime(x) > ''"],
  ["y", "CREATE INDEX i ON @ (datetime(x)) WHERE x <> 'NOW'"],
  ["y", "CREATE INDEX i ON @ (id, datetime(x))", "CREATE TRIGGER g AFTER INSERT ON @ BEGIN SELECT RAISE(IGNORE); END"],
  ["y", "CREATE INDEX i ON @ (datetime(x))", "CREATE TRIGGER g AFTER INSERT ON @ BEGIN DELETE FROM @; END"],
  ["CHECK (kind = '1' OR datetime(@.x) IS NOT 0)"],
  ["CHECK (rowid > 3 OR datetime(x) IS NOT 0)"],
  ["y AS (iif(kind = '2', datetime(x), 0)) STORED"],
  ["y AS (iif(kind = '2', datetime(x), 0))", "CREATE INDEX i ON @ (y)"],
  ["rowid, oid, _rowid_", "CREATE INDEX i ON @ (datetime(x)) WHERE kind = 1"]
]

const writes = ["'2020-01-01'", "'now'", "'plain'", `'{"at":"now"}'`, "datetime('now')"]
  .flatMap((x) => ["1", "'2'", "NULL"].map((kind) => `${kind}, ${x}`))
  .flatMap((values, id) => [
    `INSERT INTO @ (id, kind, x) VALUES (${id}, ${values})`,
    `UPDATE @ SET (id, kind, x, made) = (id - 1, ${values}, datetime('now')) WHERE id <= 0`
  ])

const succeedsIn = (plain: DatabaseSync, sql: string): boolean => {
  try {
    plain.exec(sql)
    return true
  } catch {
    return false
  }
}

describe.each([
  ["t", ")"],
  ["new", ", PRIMARY KEY (id))"],
  ["t", ", PRIMARY KEY (id DESC, x COLLATE BINARY)) WITHOUT ROWID"]
])("the table %s (…%s accepts the same rows as in SQLite", (name, end) => {
  it.each(schemas)("with %s %s", (column, ...others) => {
    const [one, plain] = [new OneDatabase(undefined, 4), new DatabaseSync(":memory:")]
    for (const template of [`CREATE TABLE @ (${columns}, ${column}${end}`, ...others, ...writes]) {
      const sql = template.replaceAll("@", name)
      const result = summarize(one.run(sql)[0])
      assert.strictEqual(Array.isArray(result), succeedsIn(plain, sql), `${sql}: ${result}`)
    }
    assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
  })
})

it("version 2 ignores the condition of a partial index until the upgrade", () => {
  const one = new OneDatabase(undefined, 2)
  one.run(`CREATE TABLE t (${columns})`, "CREATE INDEX i ON t (datetime(x ->> 'at')) WHERE json_valid(x)")
  const insert = () => summarize(one.run("INSERT INTO t (x) VALUES ('plain')")[0])
  assert.strictEqual(insert(), "malformed JSON")
  one.upgrade(4)
  assert.isArray(insert())
})
