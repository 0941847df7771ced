/** Runs the SQL in the messages of an import, and then writes to the imported database. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { TransferTasks } from "../../../../src/internal/sqlite/transfer/tasks.ts"
import { OneDatabase, summarize } from "../../../OneDatabase.ts"
import { exec } from "../../../plainFiles.ts"

const tasks = new TransferTasks()

const fileWith = (sql: string) =>
  Effect.map(temporaryDirectory, (directory) => {
    const [source, replica] = [join(directory, "source"), join(directory, "replica")]
    exec(source, `PRAGMA synchronous = OFF; ${sql}`, (database) => {
      database.enableDefensive(false)
      for (const name of ["custom", "json"]) database.function(name, { deterministic: true }, (value) => value)
    })
    const imported = () => {
      rmSync(replica, { force: true })
      const copied = tasks.copySource(source, replica)
      return "detail" in copied ? copied : tasks.checkCopy(replica)
    }
    /** Returns the warnings of the import. `repair` runs on the member. */
    const assertWorks = (...repair: ReadonlyArray<string>) => {
      const result = imported()
      assert("warnings" in result, JSON.stringify(result))
      assert.deepStrictEqual(tasks.makeReplica(replica, { term: 0, index: 0 }), { warnings: [] })
      const one = new OneDatabase(new FileStore(replica), 2)
      assert.strictEqual(one.value("SELECT group_concat(rowid) FROM t NOT INDEXED"), "5,9")
      const writes = [...repair, "INSERT INTO t (a) VALUES ('c')", "UPDATE t SET a = a || 'x'", "DELETE FROM t"]
      assert.deepStrictEqual(one.run(...writes).map(summarize), writes.map(() => [[]]))
      assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
      one.database.close()
      return result.warnings
    }
    const run = (fix: string) => exec(source, fix, (database) => database.enableDefensive(false))
    return { imported, assertWorks, run }
  })

const table = (columns = "a") => `CREATE TABLE t (${columns}); INSERT INTO t (rowid, a) VALUES (5, 'a'), (9, 'B');`
const forge = (from: string, to: string) =>
  `PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '${from}', '${to}')`
const trigger = (body: string) => `CREATE TRIGGER g AFTER DELETE ON t BEGIN ${body}; END;`
const search = (options: string) => `${table()} CREATE VIRTUAL TABLE f USING fts5(a, ${options});
  INSERT INTO f (rowid, a) SELECT rowid, a FROM t;
  CREATE TRIGGER h AFTER INSERT ON t BEGIN INSERT INTO f (rowid, a) VALUES (new.rowid, new.a); END;
  CREATE TRIGGER k AFTER UPDATE ON t BEGIN
    INSERT INTO f (f, rowid, a) VALUES ('delete', old.rowid, old.a), (NULL, new.rowid, new.a);
  END;
  ${trigger("INSERT INTO f (f, rowid, a) VALUES ('delete', old.rowid, old.a)")}`

/** The first SQL in the message that contains `part`, with its placeholders filled in. */
const printed = (part: string, values: Record<string, string> = {}) => (message: string): string => {
  const sql = message.split("`").find((each, at) => at % 2 === 1 && each.includes(part))
  assert(sql !== undefined, message)
  return sql.replaceAll(/<(\w+)>/g, (_, key: string) => values[key]!.replaceAll("'", "''"))
}
const edit = (name: string, old: string, replacement: string) => (message: string) =>
  printed("<old>", { name, old, new: replacement })(message) + printed("REINDEX")(message)

it.effect.each<readonly [advice: string, schema: string, ...fixes: Array<(message: string) => string>]>([
  ["Remove the modifier", table("a, b DEFAULT (datetime('now', 'localtime'))"), edit("t", ", 'localtime'", "")],
  ["Remove the modifier", table() + trigger("SELECT date('now', 'utc')"), edit("g", ", 'utc'", "")],
  ["without the view", `${table()} CREATE VIEW v AS SELECT date('now', 'localtime')`, printed("DROP")],
  ["without the trigger", table() + trigger("SELECT total_changes()"), printed("DROP")],
  ["without the index", `${table()} CREATE INDEX i ON t (custom(a))`, printed("DROP")],
  ["that expression", `${table()} CREATE INDEX i ON t (custom(a))`, edit("i", "custom(a)", "lower(a)")],
  ["that expression", table("a CHECK (custom(1))"), edit("t", "custom(1)", "1")],
  ["that expression", table("a, b DEFAULT (custom(1))"), edit("t", "custom(1)", "1")],
  ["that expression", table("b AS (custom(a)) UNIQUE, a"), edit("t", "custom(a)", "lower(a)")],
  ["check trigger g", table() + trigger("SELECT custom(1)"), edit("g", "custom(1)", "1")],
  ["with NOCASE", table("a UNIQUE COLLATE RTRIM") + forge("RTRIM", "ICU"), edit("t", "ICU", "NOCASE")],
  ["foreign key's clause", table("a REFERENCES gone"), edit("t", "REFERENCES gone", "")],
  ["a unique index", `${table()} CREATE TABLE u (a REFERENCES t (a))`, () => "CREATE UNIQUE INDEX i ON t (a)"],
  [
    "decimal point",
    `${table()} ALTER TABLE t ADD b REAL DEFAULT 9007199254740993; CREATE INDEX i ON t (b)`,
    edit("t", "993", "993.0")
  ],
  ["reserved", `${table()} CREATE TABLE effect_raft (a); ${trigger("DELETE FROM effect_raft")}`, printed("RENAME")],
  ["To remove it", `${table()} CREATE VIRTUAL TABLE pages USING dbstat`, printed("DELETE")],
  ["To remove it", search("content = t") + forge("fts5", "vec0"), printed("DELETE")],
  ["To remove it", search("content = gone"), printed("DELETE")],
  [
    "with unicode61",
    search("content = t, tokenize = porter") + forge("porter", "icu"),
    edit("f", "icu", "unicode61"),
    printed("rebuild")
  ],
  ["cannot be rebuilt", `${table()} CREATE INDEX i ON t (json(a))`, printed("DROP")],
  [
    "For a NULL",
    table("a, b INT") + forge("INT", "INT NOT NULL DEFAULT 1"),
    printed("typeof", { table: "t", column: "b", value: "0" })
  ],
  [
    "For a wrong type",
    `${table("a, b INT DEFAULT 1")} CREATE INDEX i ON t (b); ${forge("INT", "TEXT")}`,
    () => "DROP INDEX i",
    printed("= <column>", { table: "t", column: "b" }),
    () => "CREATE INDEX i ON t (b)"
  ],
  [
    "For a full-text index",
    `${search("content = t")} UPDATE f_data SET block = x'ffffffffffffffff' WHERE id > 10`,
    printed("rebuild", { table: "f" })
  ]
])(
  "the advice gives a working database: case %#",
  ([advice, schema, ...fixes]) =>
    Effect.map(fileWith(schema), ({ assertWorks, imported, run }) => {
      const result = imported()
      assert("detail" in result)
      assert.include(result.detail, advice)
      for (const fix of fixes) run(fix(result.detail))
      assert.deepStrictEqual(assertWorks(), [])
    })
)

it.effect.each(["content = \"t\"", "content = ''", "content = '', columnsize = 0"])(
  "an FTS5 table with %s works before the members have upgraded the import",
  (options) => Effect.map(fileWith(search(options)), ({ assertWorks }) => assert.deepStrictEqual(assertWorks(), []))
)

it.effect("the warning about a stale index repairs it on a member", () =>
  Effect.map(
    fileWith(`${search("content = t")} INSERT INTO f (f) VALUES ('delete-all')`),
    ({ assertWorks, imported }) => {
      const result = imported()
      assert("warnings" in result)
      assertWorks(printed("rebuild")(result.warnings.join()))
    }
  ))

it.effect("strings in double quotes are rewritten, even beside a broken view", () =>
  Effect.map(
    fileWith(`${table(`a CHECK ("a" <> "it's")`)} CREATE INDEX i ON t (a) WHERE a <> "B"; CREATE TABLE u (a);
      ${trigger(`INSERT INTO u VALUES ("gone"); UPDATE u SET a = "x" WHERE a = "y"`)}
      CREATE VIEW v AS SELECT "text" AS a; CREATE VIEW w AS SELECT * FROM gone`),
    ({ assertWorks }) =>
      assert.deepStrictEqual(
        assertWorks().map((warning) => warning.split(":")[0]),
        ["table t", "index i", "trigger g", "view v", "queries on view w fail"]
      )
  ))
