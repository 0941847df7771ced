/** `effect-raft erase` with a marker in every place where SQL can keep a value. */
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, it, vi } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Raft } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { spawnSync } from "node:child_process"
import { DatabaseSync } from "node:sqlite"
import { Vacuums } from "../../../../sql/src/internal/member/replica/vacuum.ts"
import * as SqlNodes from "../../SqlNodes.ts"

const marker = "zqxmarker"

/** R*Tree tables store big-endian numbers. These two have the bytes of `JQXZ`. */
const coordinate = { text: "JQXZ", real: Buffer.from("JQXZ").readFloatBE(), integer: Buffer.from("JQXZ").readInt32BE() }

const shape = (x: number) => `'[[0,0],[${x},0],[0,1],[0,0]]'`

const fullText = (name: string, module: string) => [
  `CREATE VIRTUAL TABLE ${name} USING ${module}`,
  `INSERT INTO ${name} (rowid, email) SELECT id, email FROM users`
]

/** Row 1 of each table is kept, and row 2 is deleted. */
const content = [
  "CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE, dropped TEXT)",
  "CREATE INDEX by_expression ON users (email || '!')",
  `INSERT INTO users VALUES (1, 'kept', '${marker}'), (2, '${marker}', zeroblob(9000) || '${marker}')`,
  "CREATE TABLE keyed (email PRIMARY KEY, id) WITHOUT ROWID",
  "INSERT INTO keyed SELECT email, id FROM users",
  ...fullText("own3", "fts3(email)"),
  ...fullText("own4", "fts4(email)"),
  ...fullText("own5", "fts5(email, prefix = 9)"),
  ...fullText("external4", "fts4(email, content=users)"),
  ...fullText("external5", "fts5(email, content = users, content_rowid = id)"),
  ...fullText("bare", "fts5(email, content = '', contentless_delete = 1)"),
  `CREATE VIRTUAL TABLE "real tree" USING rtree(id, low, high, +note)`,
  `INSERT INTO "real tree" VALUES (1, 0.1, 0.3, '007'), (2, 0, ${coordinate.real}, '${marker}')`,
  `CREATE VIEW places AS SELECT * FROM "real tree"`,
  "CREATE VIRTUAL TABLE grid USING rtree_i32(id, low, high)",
  `INSERT INTO grid VALUES (1, 0, 1), (2, 0, ${coordinate.integer})`,
  "CREATE TABLE labels (id REFERENCES grid_rowid ON DELETE CASCADE)",
  "INSERT INTO labels VALUES (1)",
  "CREATE VIRTUAL TABLE areas USING geopoly(zip INTEGER)",
  `INSERT INTO areas (rowid, _shape, zip) VALUES (-1, ${shape(1)}, '007'), (2, ${shape(coordinate.real)}, 0)`,
  "ANALYZE users"
]

const deletions = [
  ...["own3", "own4", "own5", "external4", "external5", "bare", `"real tree"`, "grid", "areas"]
    .map((table) => `DELETE FROM ${table} WHERE rowid = 2`),
  "DELETE FROM keyed WHERE id = 2",
  "DELETE FROM users WHERE id = 2",
  "ALTER TABLE users DROP COLUMN dropped"
]

const kept = [
  ...["own3", "own4", "own5", "external4", "external5", "bare"].map((table) =>
    `SELECT rowid FROM ${table} WHERE ${table} MATCH 'kept'`
  ),
  "SELECT * FROM places",
  "SELECT * FROM grid",
  "SELECT * FROM labels",
  "SELECT rowid, * FROM areas",
  "SELECT name, sql FROM sqlite_schema WHERE name <> 'sqlite_stat4' AND name NOT LIKE '%\\_stat' ESCAPE '\\' ORDER BY name"
]

const setUp = Effect.gen(function*() {
  const nodes = yield* SqlNodes.make
  const filesWith = (text: string, path = nodes.root) =>
    spawnSync("grep", ["-rlF", "--exclude=old.*", text, path], { encoding: "utf8" }).stdout
  const flags = ["--nodes", "n1=n1:1", "--cluster", "app"]
  const write = (statement: string) => nodes.succeed("sql", "--write", statement, ...flags)
  const erase = (...more: ReadonlyArray<string>) => nodes.run("erase", "--delete-archive", ...more, ...flags)
  return { ...nodes, erase, filesWith, flags, write }
})

it.live("leaves the marker in no index, statistic, virtual table, stored result or job", () =>
  Effect.gen(function*() {
    const { erase, filesWith, path, start, succeed, write } = yield* setUp
    // These are the statistics of a SQLite with `SQLITE_ENABLE_STAT4`.
    const old = new DatabaseSync(path("old.db"), { defensive: false })
    old.exec(`CREATE TABLE t (a UNIQUE); ANALYZE; PRAGMA writable_schema = ON;
      CREATE TABLE sqlite_stat4(tbl,idx,neq,nlt,ndlt,sample);
      INSERT INTO sqlite_stat4 VALUES ('t', 't', '1', '0', '0', '${marker}')`)
    old.close()
    yield* succeed("sql", "import", path("old.db"), path("old.backup"))
    yield* succeed("restore", path("old.backup"), path("app"), "--cluster", "app", "--members", "n1=n1:1")
    const { sql } = yield* start("app")
    for (const statement of content) yield* sql.unsafe(statement)
    yield* Effect.gen(function*() {
      const queue = yield* PersistedQueue.make({ name: "mail", schema: Schema.String })
      for (const each of [marker, "kept"]) yield* Effect.andThen(queue.offer(each), queue.take(() => Effect.void))
    }).pipe(Effect.provide(Layer.provide(SqlQueue.layer(), Layer.succeed(SqlClient.SqlClient, sql))))
    assert.include((yield* erase("--dry-run")).out, "SQL: the finished jobs in effect_queue")

    // A short result, a long one and an error are stored differently.
    yield* write(`DELETE FROM effect_queue RETURNING element, hex(zeroblob(40))`)
    yield* write("UPDATE keyed SET id = id WHERE id = 2 RETURNING email AS e")
    yield* Effect.exit(write(`UPDATE users SET dropped = json_extract('{}', email) WHERE id = 2`))
    for (const statement of deletions) yield* sql.unsafe(statement)
    const readKept = Effect.forEach(kept, (query) => sql.unsafe(query))
    const before = yield* readKept

    const { code, err, out } = yield* erase()
    assert.strictEqual(code, 0, err)
    assert.deepStrictEqual([filesWith(marker), filesWith(coordinate.text)], ["", ""])
    assert.deepStrictEqual(out.match(/SQL[^.]*/g), ["SQL: the contentless full-text index bare"])
    assert.deepStrictEqual(yield* readKept, before)
  }))

it.live("fails for an index that has kept a row which its content has lost", () =>
  Effect.gen(function*() {
    const { erase, filesWith, start } = yield* setUp
    const { sql } = yield* start("app")
    const indexes = { four: "fts4(email, content=users)", five: "fts5(email, content = users)" }
    yield* sql.unsafe(`CREATE TABLE users (id INTEGER PRIMARY KEY, email); INSERT INTO users VALUES (2, '${marker}')`)
    for (const each of Object.entries(indexes)) yield* sql.unsafe(fullText(...each).join(";"))
    yield* sql`DELETE FROM users`
    const { code, err } = yield* erase()
    assert.match(err, /not erased yet.*\nfive was not rewritten.*'rebuild'.*\nfour was not rewritten/)
    assert.strictEqual(code, 1)
    for (const name in indexes) yield* sql.unsafe(`INSERT INTO ${name} (${name}) VALUES ('rebuild')`)
    assert.deepStrictEqual([(yield* erase()).code, filesWith(marker)], [0, ""])
  }))

it.live("drops a stored result that has rows", () =>
  Effect.gen(function*() {
    const { erase, filesWith, start, write } = yield* setUp
    yield* Effect.provideService(Raft.ready, Raft.Raft, (yield* start("app")).raft)
    assert.strictEqual((yield* erase()).code, 0)
    yield* write(`CREATE TABLE users (email); INSERT INTO users VALUES ('${marker}')`)
    yield* write("DELETE FROM users RETURNING *")
    assert.deepStrictEqual([(yield* erase()).code, filesWith(marker)], [0, ""])
  }))

it.live("fails if a member has not rewritten its file", () =>
  Effect.gen(function*() {
    const { erase, start } = yield* setUp
    const { raft, sql } = yield* start("app")
    yield* sql`CREATE TABLE users (email)`
    // The erasure includes its own rewrite, which does not count for the next one.
    const { last } = yield* raft.status
    assert.isAbove(JSON.parse((yield* erase("--json")).out).index, last + 1)
    const { afterApply } = Vacuums.prototype
    const spy = vi.spyOn(Vacuums.prototype, "afterApply").mockImplementation(function(this: Vacuums, commands) {
      afterApply.call(this, commands, commands.map(() => ({ rejection: { errcode: 1, message: "the disk is full" } })))
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
    const { code, err } = yield* erase()
    assert.match(err, /no archive was deleted.*\nn1: it has not rewritten its database/)
    assert.strictEqual(code, 1)
  }))

it.live("erases a job that was retried and deleted", () =>
  Effect.gen(function*() {
    const { erase, filesWith, flags, start, succeed } = yield* setUp
    const { sql } = yield* start("app")
    yield* PersistedQueue.make({ name: "mail", schema: Schema.String }).pipe(
      Effect.flatMap((queue) => queue.offer(marker, { id: "1" })),
      Effect.provide(Layer.provide(SqlQueue.layer(), Layer.succeed(SqlClient.SqlClient, sql)))
    )
    yield* sql`UPDATE effect_queue SET state = 'failed'`
    for (const command of ["retry", "delete"]) yield* succeed(command, "mail", "1", ...flags)
    const { code, err } = yield* erase()
    assert.deepStrictEqual([code, filesWith(marker)], [0, ""], err)
  }))
