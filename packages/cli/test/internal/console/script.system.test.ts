/** Scripts and dumps that were written for the `sqlite3` shell. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { PassThrough, Readable } from "node:stream"
import * as Dumps from "../../../../sql/test/dumps/dumps.ts"
import { Streams } from "../../../src/internal/console/streams.ts"
import * as SqlNodes from "../../SqlNodes.ts"

const setup = Effect.gen(function*() {
  const nodes = yield* SqlNodes.make
  const { flags, sql } = yield* nodes.start("app")
  const prompts = new PassThrough().resume()
  const runWith = (input: Streams["input"], ...args: ReadonlyArray<string>) =>
    nodes.run("sql", "--write", ...args, ...flags).pipe(
      Effect.provideService(Streams, {
        input,
        output: new PassThrough().resume(),
        prompts
      }),
      Effect.map(({ err }) => err)
    )
  const run = (...args: ReadonlyArray<string>) => runWith(Readable.from([]), ...args)
  const pipe = (text: string) => runWith(Readable.from([Buffer.from(text)]))
  const type = (text: string) => runWith(Object.assign(new PassThrough(), { isTTY: true }).end(`${text};\n`))
  return { pipe, prompts, run, sql, type }
})

it.live.each(Dumps.versions)("the console loads a dump of sqlite3 %s", (version) =>
  Effect.gen(function*() {
    const { run, sql } = yield* setup
    assert.match(yield* run("--file", Dumps.dumpOf(version)), /^1 transaction committed/)
    assert.deepStrictEqual(yield* sql.unsafe(Dumps.query).values, [Dumps.expected])
  }))

const [on, off] = ["PRAGMA foreign_keys=ON;", "PRAGMA foreign_keys=OFF;"]
const reset = `DROP TABLE IF EXISTS c; DROP TABLE IF EXISTS p; DROP TABLE IF EXISTS x;
  CREATE TABLE p (id INTEGER PRIMARY KEY, u UNIQUE ON CONFLICT REPLACE); INSERT INTO p VALUES (1, 1), (2, 2);
  CREATE TABLE c (id REFERENCES P ON DELETE CASCADE); INSERT INTO c VALUES (1)`
const rebuild = (
  where = "1"
) => `CREATE TABLE x (id INTEGER PRIMARY KEY, u); INSERT INTO x SELECT * FROM p WHERE ${where};
  DROP TABLE p; ALTER TABLE x RENAME TO p;`
const child = (action: string) => `DROP TABLE c; CREATE TABLE c (id REFERENCES p ${action}); INSERT INTO c VALUES (1);`
const [cascade, orphans, accepted] = [/would delete rows of c/, /rows of c would refer/, /^(?!.*(?:Error|line))/s]
const [setNull, unlinks] = [child("ON DELETE SET NULL ON UPDATE CASCADE"), /would change rows of c/]

/** The number of child rows that keep their key in plain SQLite, with foreign keys off as in its shell. */
const keptBySqlite = (script: string): number => {
  const database = new DatabaseSync(":memory:", { enableForeignKeyConstraints: false })
  database.exec(`${reset}; ${script}`)
  const { length } = database.prepare("SELECT 1 FROM c WHERE id = 1").all()
  database.close()
  return length
}

/** A script, its messages, and the number of child rows that still have their key. */
const scripts: ReadonlyArray<readonly [string, RegExp, number]> = [
  [`BEGIN; ${rebuild()} COMMIT`, accepted, 1],
  [`BEGIN; ${off} ${rebuild()} ${on} ${rebuild()} COMMIT`, accepted, 1],
  [`BEGIN; PRAGMA defer_foreign_keys=ON; ${rebuild()} PRAGMA defer_foreign_keys=OFF; COMMIT`, accepted, 1],
  [`BEGIN; ${child("ON DELETE SET NULL")} ${rebuild()} COMMIT`, accepted, 1],
  [`${child("")} BEGIN; ${rebuild()} COMMIT`, accepted, 1],
  [`BEGIN; ${rebuild("id = 2")} COMMIT`, orphans, 1],
  [`${setNull} REPLACE INTO p VALUES (1, 1)`, unlinks, 1],
  [`${child("ON DELETE SET DEFAULT")} BEGIN; DELETE FROM p; INSERT INTO p VALUES (1, 1); COMMIT`, unlinks, 1],
  [`${setNull} UPDATE p SET id = 3 WHERE id = 1; DELETE FROM p WHERE id = 2`, accepted, 1],
  [`${setNull} BEGIN; ${off} DELETE FROM p; COMMIT; UPDATE c SET rowid = 5, id = NULL`, accepted, 0],
  [`${setNull} ${on} DELETE FROM p`, accepted, 0],
  ["DROP TABLE p", orphans, 1],
  ["DELETE FROM p", cascade, 1],
  ["REPLACE INTO p VALUES (1, 1)", cascade, 1],
  ["INSERT INTO p VALUES (3, 1)", cascade, 1],
  ["UPDATE OR REPLACE p SET id = 1 WHERE id = 2", cascade, 1],
  [`BEGIN; ${on} DELETE FROM p; COMMIT`, cascade, 1],
  [`BEGIN; ${off} COMMIT; DELETE FROM p`, cascade, 1],
  [`BEGIN; ${rebuild()} DELETE FROM p; COMMIT`, cascade, 1],
  ["BEGIN; SAVEPOINT s; DROP TABLE c; ROLLBACK TO s; ALTER TABLE p RENAME TO x; DELETE FROM x; COMMIT", cascade, 1],
  ["CREATE TRIGGER t AFTER UPDATE ON c BEGIN DELETE FROM p; END; UPDATE c SET id = 1", cascade, 1],
  ["BEGIN; DELETE FROM p WHERE id = 2; DELETE FROM c; DELETE FROM p; COMMIT", accepted, 0],
  ["INSERT INTO c VALUES (9)", /FOREIGN KEY/, 1],
  [`${on} DELETE FROM p`, accepted, 0],
  [`${on} DROP TABLE p`, accepted, 0],
  [`${off} BEGIN; ${on} DELETE FROM p; COMMIT`, accepted, 1]
]

it.live.each(["pipe", "type"] as const)(
  "a cascade deletes rows only if the script asks for it: %s",
  (mode) =>
    Effect.gen(function*() {
      const { [mode]: run, sql } = yield* setup
      const bare = [rebuild(), `${off} ${rebuild()} ${on} ${rebuild()}`]
        .map((script) => [script, mode === "pipe" ? accepted : orphans, 1] as const)
      const left = sql`SELECT count(id), (SELECT count(*) FROM sqlite_schema WHERE name LIKE '%guard%') FROM c`.values
      for (const [script, message, rows] of [...scripts, ...bare]) {
        yield* sql.unsafe(reset)
        assert.match(yield* run(script), message, script)
        assert.deepStrictEqual(yield* left, [[rows, 0]], script)
        assert.isAtLeast(rows, keptBySqlite(script), script)
      }
    })
)

it.live("a rebuild that first renames the original is told the order that works", () =>
  Effect.gen(function*() {
    const { pipe } = yield* setup
    const message = yield* pipe(`${reset}; BEGIN; ALTER TABLE p RENAME TO x;
      CREATE TABLE p (id INTEGER PRIMARY KEY, u); INSERT INTO p SELECT * FROM x; DROP TABLE x; COMMIT`)
    assert.include(message, "fill a new one, drop the original, and only then rename")
  }))

it.live("the console announces each kind of blocking statement once", () =>
  Effect.gen(function*() {
    const { pipe, prompts } = yield* setup
    let notices = ""
    prompts.on("data", (chunk) => notices += chunk)
    yield* pipe("CREATE TABLE t (a); CREATE INDEX i ON t (a); BEGIN; CREATE INDEX j ON t (a); ANALYZE; COMMIT")
    assert.deepStrictEqual(notices.match(/(?<=Note: ).*(?= makes)/g)?.slice(), ["building an index", "ANALYZE"])
  }))

it.live("the console names the failed line, replaced bytes, and the way to load a large dump", () =>
  Effect.gen(function*() {
    const { pipe, run } = yield* setup
    for (const failing of ["INSERT INTO t VALUES (NULL)", "SELEC", "ALTER TABLE t RENAME TO effect_raft_t"]) {
      assert.include(yield* run(`-- note\nBEGIN; CREATE TABLE t (a NOT NULL);\n${failing};\nCOMMIT`), "line 3: ")
    }
    assert.include(yield* run("BEGIN; SELECT 1;\nSELECT missing;\nCOMMIT"), "line 2: ")
    assert.include(yield* run("SELECT CAST(x'ff' AS TEXT)", "--json"), "not valid UTF-8")
    assert.include(yield* pipe(`CREATE TABLE t AS SELECT '${"x".repeat(5e6)}' AS a`), "sql import")
  }))
