/** `effect-raft sql import` and `effect-raft sql export`. */
import * as SqlFile from "@effect-raft/sql/SqlFile"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Stream } from "effect"
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { application, contentOf, exec } from "../../../../sql/test/plainFiles.ts"
import { fill } from "../../Directory.ts"
import * as SqlNodes from "../../SqlNodes.ts"

const later = `INSERT INTO accounts (name, opened, rate) VALUES ('later', '2026-03-01', 0.3);
  DELETE FROM accounts WHERE id % 10 = 1; UPDATE accounts SET rate = rate / 3; DROP TABLE places; CREATE TABLE more (a)`

it.live("an imported cluster continues as plain SQLite would, and exports the same database", () =>
  Effect.gen(function*() {
    const { path, reject, root, start, succeed } = yield* SqlNodes.make
    const settings = "PRAGMA page_size = 1024; PRAGMA encoding = 'UTF-16le'; PRAGMA auto_vacuum = FULL"
    exec(path("app.db"), `${settings}; ${application}`)
    assert.include(yield* succeed("sql", "import", path("app.db"), path("app.backup")), "effect-raft restore")
    yield* succeed("restore", path("app.backup"), path("app"), "--cluster", "app", "--members", "n1=n1:1")
    const { flags, sql } = yield* start("app")
    assert.deepEqual(yield* sql`SELECT rowid FROM search WHERE search MATCH '17'`.values, [[17]])
    yield* sql.unsafe(later)

    yield* succeed("sql", "export", path("live.db"), ...flags)
    exec(path("app.db"), `PRAGMA foreign_keys = ON; ${later}`)
    assert.deepStrictEqual(contentOf(path("live.db")), contentOf(path("app.db")))

    const before = readFileSync(path("live.db"))
    yield* reject(/live.db already exists/, "sql", "export", path("live.db"), "--backup", path("app.backup"))
    yield* reject(/live.db already exists/, "sql", "import", path("app.db"), path("live.db"))
    assert.isTrue(before.equals(readFileSync(path("live.db"))))
    assert.deepStrictEqual(readdirSync(root).filter((name) => name.includes("partial")), [])
  }))

it.live("an export is rejected for a leftover WAL, a missing directory and a cluster without SQL", () =>
  Effect.gen(function*() {
    const { path, reject, succeed } = yield* SqlNodes.make
    yield* fill(path("kv"), ["n1"])
    yield* succeed("backup", path("kv"), path("kv.backup"))
    const from = ["--backup", path("kv.backup")]
    writeFileSync(path("old.db-wal"), "")
    yield* reject(/old.db-wal already exists/, "sql", "export", path("old.db"), ...from)
    yield* reject(/its directory does not exist/, "sql", "export", path("missing", "new.db"), ...from)
    yield* reject(/contains no SQL database/, "sql", "export", path("new.db"), ...from)
    yield* reject(/Omit either --backup/, "sql", "export", path("new.db"), ...from, "--from", "n1")
    assert.isFalse(existsSync(path("new.db")))
  }))

it.live("an interrupted export leaves no file, and a file that appears meanwhile is not replaced", () =>
  Effect.gen(function*() {
    const { path, root } = yield* SqlNodes.make
    const started = yield* Deferred.make<void>()
    const stalled = Stream.unwrap(Effect.as(Deferred.succeed(started, undefined), Stream.never))
    const fiber = yield* Effect.forkChild(SqlFile.exportSnapshot(stalled, { file: path("out.db") }))
    yield* Effect.andThen(Deferred.await(started), Fiber.interrupt(fiber))
    assert.deepStrictEqual(readdirSync(root), [])

    exec(path("app.db"), "CREATE TABLE t (a)")
    const onProgress = () => writeFileSync(path("out"), "other")
    const error = yield* Effect.flip(SqlFile.importFile(path("app.db"), { file: path("out"), onProgress }))
    assert.strictEqual(error.reason, "Target")
    assert.strictEqual(readFileSync(path("out"), "utf8"), "other")
  }))
