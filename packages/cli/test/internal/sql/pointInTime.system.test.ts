/** `effect-raft sql log` and `effect-raft sql recover`. */
import { FileStorage } from "@effect-raft/storage"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import { readdirSync, rmSync, utimesSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { ifComplete } from "../../../../../test/fixtures/completeRun.ts"
import { encodeV2 } from "../../../../sql/src/internal/statements/protocol/commandCodec.ts"
import { contentOf } from "../../../../sql/test/plainFiles.ts"
import { endless } from "../../../../sql/test/runaway.ts"
import * as Points from "../../../src/internal/sql/point.ts"
import * as WriteText from "../../../src/internal/sql/writeText.ts"
import { corrupt } from "../../Directory.ts"
import * as SqlNodes from "../../SqlNodes.ts"

const namesIn = (file: string) => contentOf(file).rows["accounts"].map(([, name]: ReadonlyArray<unknown>) => name)

it.live.each(["file", ...ifComplete("sqlite")] as const)(
  "by default, a mistake in a restored cluster is undone after backups, VACUUM and a restart (%s storage)",
  (storage) =>
    Effect.gen(function*() {
      const { path, start, succeed } = yield* SqlNodes.make
      using plain = new DatabaseSync(path("plain.db"))
      plain.exec("CREATE TABLE accounts AS SELECT 'imported' AS name")
      yield* succeed("sql", "import", path("plain.db"), path("plain.backup"))
      const target = ["--cluster", "app", "--members", "n1=n1:1", "--storage", storage]
      yield* succeed("restore", path("plain.backup"), path("app"), ...target)
      const options = { storage, config: { entriesKept: 1 } }
      const { directory, flags, raft, sql, stop } = yield* start("app", options)
      const { recoverableFrom } = yield* raft.status
      yield* Effect.andThen(sql`INSERT INTO accounts VALUES ('added')`, succeed("backup", path("app.backup"), ...flags))
      yield* Effect.andThen(sql`DELETE FROM accounts`, sql`VACUUM`)
      for (const _ of Array(5)) yield* Effect.andThen(sql`INSERT INTO accounts VALUES ('later')`, raft.snapshot)
      yield* stop
      const restarted = yield* start("app", options)
      assert.deepStrictEqual((yield* restarted.raft.status).recoverableFrom, recoverableFrom)
      const { index, time } = JSON.parse(yield* succeed("sql", "log", directory, "--search", "delete", "--json"))
      for (const [name, ...rest] of [["time.db", time], ["entry.db", `${index}`, "--backup", path("app.backup")]]) {
        yield* succeed("sql", "recover", directory, path(name), "--before", ...rest)
        assert.deepStrictEqual(namesIn(path(name)), ["imported", "added"])
      }
    })
)

it.live("a mistake before a gap in the archive is undone, and a point in the gap is rejected", () =>
  Effect.gen(function*() {
    const { path, reject, run, start, succeed } = yield* SqlNodes.make
    const { directory, raft, sql } = yield* start("app", { config: { entriesKept: 1 } })
    yield* sql`CREATE TABLE accounts AS SELECT 'first' AS name`
    const last = yield* Effect.andThen(sql`DELETE FROM accounts`, raft.snapshot)
    const time = new Date(yield* Clock.currentTimeMillis).toISOString()
    for (const _ of Array(4)) yield* sql`INSERT INTO accounts VALUES ('later')`
    yield* raft.snapshot
    const archive = `${directory}/archive`
    corrupt(archive, readdirSync(archive).find((name) => name.startsWith(`${last}-`) && name.endsWith("entries"))!, 40)
    const { index } = JSON.parse(yield* succeed("sql", "log", directory, "--search", "delete", "--json"))
    const recover = ["sql", "recover", directory, path("before.db"), "--before"]
    for (const point of [`${last + 2}`, time]) yield* reject(/has a gap after entry/, ...recover, point)
    assert.match((yield* run(...recover, `${index}`)).err, /archived file was not used.*has a gap/s)
    assert.deepStrictEqual(namesIn(path("before.db")), ["first"])
  }))

it.live("the database before a mistake is recovered by entry and by time, after a later snapshot", () =>
  Effect.gen(function*() {
    const { path, reject, run, start, succeed } = yield* SqlNodes.make
    const { directory, raft, sql } = yield* start("app", {
      recoveryWindow: 0,
      snapshotsKept: 2,
      config: { entriesKept: 5 }
    })
    yield* sql`CREATE TABLE accounts (name)`
    for (const _ of Array(8)) yield* sql`UPDATE accounts SET name = 1`
    yield* sql`INSERT INTO accounts VALUES ('in the snapshot')`
    const base = yield* raft.snapshot
    const [drawn] = yield* sql<{ name: string }>`INSERT INTO accounts VALUES (hex(randomblob(8))) RETURNING name`
    const sentAt = yield* Clock.currentTimeMillis
    yield* Effect.repeat(Effect.delay(Clock.currentTimeMillis, 1), { until: (now) => now > sentAt })
    yield* sql.withTransaction(Effect.andThen(sql`SELECT 1`, sql`DELETE\n  FROM accounts WHERE name <> ${"kept"}`))
    yield* sql`INSERT INTO accounts VALUES ('afterwards')`
    yield* raft.snapshot
    assert.strictEqual((yield* raft.status).recoverableFrom?.index, base)

    const found = JSON.parse(yield* succeed("sql", "log", directory, "--search", "delete from ACCOUNTS", "--json"))
    assert.deepStrictEqual(found.statements, [{ sql: "DELETE\n  FROM accounts WHERE name <> ?", params: ["kept"] }])
    const listed = yield* succeed("sql", "log", directory, "--until", found.time, "--since", `${base}`, "--limit", "2")
    assert.match(listed, /statements\n.*randomblob.*\n.*DELETE FROM accounts WHERE name <> \?  -- 'kept'\nThe log/)
    assert.include(listed, `reaches back to before entry ${base + 1}.`)

    for (const [name, before] of [["entry.db", `${found.index}`], ["time.db", found.time]]) {
      const output = yield* succeed("sql", "recover", directory, path(name), "--before", before)
      assert.include(output, `before entry ${found.index} `)
      assert.deepStrictEqual(namesIn(path(name)), ["in the snapshot", drawn?.name])
    }
    const recover = ["sql", "recover", directory, path("other.db"), "--before"]
    yield* reject(/no snapshot .* is older than entry/, ...recover, `${base}`)
    yield* reject(/no snapshot is known to be older/, ...recover, "2001-01-01T00:00Z")
    yield* reject(/the log ends at entry/, ...recover, "1000")

    assert.notInclude((yield* run("sql", "recover", directory, path("sure.db"), "--before", found.time)).err, "Warning")
    // A copied directory has new modification times, so its snapshots no longer prove their age.
    const later = Date.parse(found.time) / 1000 + 60
    for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
      if (name.includes("snap")) utimesSync(`${directory}/${name}`, later, later)
    }
    yield* reject(/no snapshot is known to be older.*pass its index/, ...recover, found.time)
    yield* succeed(...recover, `${found.index}`)
    assert.deepStrictEqual(namesIn(path("other.db")), ["in the snapshot", drawn?.name])
  }))

it.live(
  "a recovery falls back from a corrupt snapshot to an older one, and then to the whole log",
  () =>
    Effect.gen(function*() {
      const { path, run, start } = yield* SqlNodes.make
      const { directory, raft, sql, stop } = yield* start("app", { recoveryWindow: 0, snapshotsKept: 2 })
      yield* Effect.andThen(sql`CREATE TABLE accounts AS SELECT 'first' AS name`, raft.snapshot)
      const last = yield* Effect.andThen(sql`INSERT INTO accounts VALUES ('second')`, raft.snapshot)
      yield* Effect.andThen(sql`DELETE FROM accounts`, stop)
      const snapshots = readdirSync(directory).filter((name) => name.endsWith(".snapshot")).toSorted().toReversed()
      assert.lengthOf(snapshots, 2)
      for (const [at, name] of snapshots.entries()) {
        corrupt(directory, name, 5000)
        const { code, err } = yield* run("sql", "recover", directory, path(`${at}.db`), "--before", `${last + 1}`)
        assert.strictEqual(code, 0, err)
        assert.match(err, new RegExp(`a corrupt snapshot was not used: .*${name}`))
        assert.strictEqual(err.includes("from the log alone"), at === 1)
        assert.deepStrictEqual(namesIn(path(`${at}.db`)), ["first", "second"])
      }
    })
)

it.live(
  "corrupt snapshots do not prevent a search of a compacted log, or a recovery by time",
  () =>
    Effect.gen(function*() {
      const { path, run, start, succeed } = yield* SqlNodes.make
      const { directory, raft, sql, stop } = yield* start("app", {
        recoveryWindow: 0,
        snapshotsKept: 2,
        config: { entriesKept: 3 }
      })
      yield* sql`CREATE TABLE accounts AS SELECT 'first' AS name`
      for (const _ of Array(4)) yield* sql`UPDATE accounts SET name = name`
      yield* raft.snapshot
      yield* Effect.andThen(sql`INSERT INTO accounts VALUES ('second')`, raft.snapshot)
      yield* succeed("backup", directory, path("app.backup"))
      const time = new Date(yield* Effect.delay(Clock.currentTimeMillis, 5)).toISOString()
      yield* Effect.andThen(sql`DELETE FROM accounts`, stop)
      const snapshots = readdirSync(directory).filter((name) => name.endsWith(".snapshot")).toSorted()
      assert.lengthOf(snapshots, 2)
      for (const [at, name] of snapshots.entries()) {
        corrupt(directory, name, 5000)
        assert.include(yield* succeed("sql", "log", directory), "DELETE FROM accounts")
        const backup = at === 0 ? [] : ["--backup", path("app.backup")]
        const { code, err } = yield* run("sql", "recover", directory, path(`${at}.db`), "--before", time, ...backup)
        assert.strictEqual(code, 0, err)
        assert.deepStrictEqual(namesIn(path(`${at}.db`)), ["first", "second"])
      }
    })
)

it.live("a backup replaces the snapshot that a SqliteStorage no longer has, if the log continues it", () =>
  Effect.gen(function*() {
    const { path, reject, start, succeed } = yield* SqlNodes.make
    const { directory, flags, raft, sql, stop } = yield* start("app", {
      recoveryWindow: 0,
      storage: "sqlite",
      // The log also has entries that take content samples.
      config: { entriesKept: 10 }
    })
    yield* sql`CREATE TABLE accounts (name)`
    yield* succeed("backup", path("old.backup"), ...flags)
    for (const _ of Array(11)) yield* sql`UPDATE accounts SET name = 1`
    yield* succeed("backup", path("new.backup"), ...flags)
    yield* sql`INSERT INTO accounts VALUES ('in the log')`
    yield* sql`DELETE FROM accounts`
    yield* Effect.andThen(raft.snapshot, stop)

    const { index: mistake } = JSON.parse(yield* succeed("sql", "log", directory, "--search", "delete", "--json"))
    const recover = ["sql", "recover", directory, path("before.db"), "--before", `${mistake}`]
    yield* reject(/start from an older backup/, ...recover)
    yield* reject(/the log does not continue the backup/, ...recover, "--backup", path("old.backup"))
    yield* succeed(...recover, "--backup", path("new.backup"))
    assert.deepStrictEqual(namesIn(path("before.db")), ["in the log"])
  }))

it.live("a backup of an earlier cluster with the same name is rejected, although its index and term are in the log", () =>
  Effect.gen(function*() {
    const { path, reject, start, succeed } = yield* SqlNodes.make
    const earlier = yield* start("app")
    yield* earlier.sql`CREATE TABLE accounts AS SELECT 'earlier' AS name`
    yield* succeed("backup", path("earlier.backup"), ...earlier.flags)
    yield* earlier.stop
    for (const name of ["app", "app.replica"]) rmSync(path(name), { recursive: true })

    const { directory, raft, sql } = yield* start("app")
    yield* sql`CREATE TABLE accounts AS SELECT 'current' AS name`
    for (const _ of Array(4)) yield* sql`INSERT INTO accounts VALUES ('later')`
    const recover = ["sql", "recover", directory, path("before.db"), "--before", `${yield* raft.snapshot}`]
    yield* reject(/another cluster that is also named app/, ...recover, "--backup", path("earlier.backup"))
  }))

it.live("a recovery does not start from an empty database if the node was started on an existing file", () =>
  Effect.gen(function*() {
    const { path, reject, start, succeed } = yield* SqlNodes.make
    const first = yield* start("app", { recoveryWindow: 0 })
    yield* first.sql`CREATE TABLE IF NOT EXISTS accounts (name)`
    yield* first.sql`INSERT INTO accounts VALUES ('in the log')`
    const recover = ["sql", "recover", first.directory, "--before", `${yield* first.raft.snapshot}`]
    yield* Effect.andThen(succeed(...recover, path("whole.db")), first.stop)
    // As an older version left such a file: the internal table is not the first.
    const database = new DatabaseSync(path("app.replica"), { defensive: false })
    database.exec("PRAGMA writable_schema = ON; UPDATE sqlite_schema SET rowid = 100 WHERE name = 'effect_raft'")
    database.close()
    const { raft, sql } = yield* start("app", { recoveryWindow: 0 })
    yield* Effect.andThen(sql`DELETE FROM accounts`, raft.snapshot)
    yield* reject(/whose rows are not in the log/, ...recover, path("partial.db"))
  }))

it.live("the log lists VACUUM with the time of the previous write", () =>
  Effect.gen(function*() {
    const { start, succeed } = yield* SqlNodes.make
    const { directory, sql } = yield* start("app")
    yield* Effect.all([sql`VACUUM`, sql`CREATE TABLE accounts (name)`, sql`VACUUM`])
    assert.match(yield* succeed("sql", "log", directory), /unknown +VACUUM\n.* (\S+Z) +CREATE.*\n.* \1 +VACUUM\n/)
  }))

describe("a listed write", () => {
  const text = "a\u001b[2J\u009b\u007f\u202e\r\n      1  2026  DROP TABLE b"
  const write = {
    index: 7,
    time: 0,
    statements: [{ sql: `SELECT '${text}'`, params: [text, 2n ** 62n, Uint8Array.of(1)] }]
  }

  it("is one line without control characters, as text and as JSON", () => {
    for (const line of [WriteText.print(write, () => true), WriteText.toJson(write)]) assert.match(line, /^[ -~]+$/)
    const { params } = JSON.parse(WriteText.toJson(write)).statements[0]
    assert.deepStrictEqual(params, [text, { integer: "4611686018427387904" }, { blob: "AQ==" }])
  })

  it("shows the matching statement of a long transaction", () => {
    const statements = Array.from({ length: 100 }, (_, n) => ({ sql: "DELETE FROM t WHERE n = ?", params: [n] }))
    assert.match(WriteText.print({ ...write, statements }, WriteText.matcher("77")), /-- 77\n +and 99 more$/)
  })
})

it("a point in time needs a zone and an existing date", () => {
  const time = Date.UTC(2026, 2, 1, 7, 30)
  const texts = ["12", "2026-03-01 07:30:00Z", "2026-03-01T08:30+01:00", "2026-03-01T07:30", "2026-02-30T07:30Z", "-1"]
  assert.deepStrictEqual(
    texts.map((text) => Option.getOrNull(Points.parse(text))),
    [{ index: 12 }, { time }, { time }, null, null, null]
  )
})

it.live("a recovery does not run an entry that an operator has skipped, even if the skip command is later", () =>
  Effect.gen(function*() {
    const { path, run } = yield* SqlNodes.make
    const step = { params: [], form: "rows", bigints: false, at: 0, seed: "" } as const
    const command = (sql: string) => encodeV2({ base: 0, ignoresForeignKeys: false, steps: [{ ...step, sql }] })
    const entries = Entries.commands(1, 1, [
      command("CREATE TABLE accounts (name)"),
      command(`INSERT INTO accounts ${endless}`),
      command("INSERT INTO accounts VALUES ('next')"),
      command("DELETE FROM accounts"),
      encodeV2({ kind: "skip", term: 1, index: 2 })
    ])
    yield* Storage.use((storage) =>
      Effect.andThen(
        storage.open({ cluster: "app", node: "n1", incarnation: 1 }),
        storage.write([{ hardState: undefined, truncateAfter: undefined, entries, boundary: undefined }])
      )
    ).pipe(Effect.provide(FileStorage.layer({ directory: path("n1") })))
    const { err } = yield* run("sql", "recover", path("n1"), path("before.db"), "--before", "4")
    assert.include(err, "entry 2 was not applied, because an operator skipped it")
    assert.deepStrictEqual(namesIn(path("before.db")), ["next"])
  }))
