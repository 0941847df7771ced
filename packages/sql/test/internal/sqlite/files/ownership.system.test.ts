/** What a starting node does with the file that it finds: it opens it, rejects it untouched, or sets it aside. */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer } from "effect"
import { MemoryNetwork, Raft } from "effect-raft"
import { LastResort, Log, LogPosition, Membership } from "effect-raft/engine"
import { Corrupt } from "effect-raft/Storage"
import { SqlClient } from "effect/sql"
import * as fs from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import type { OwnDatabase } from "../../../../src/internal/sqlite/files/inspectFile.ts"
import { decide } from "../../../../src/internal/sqlite/files/ownership.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { Attachment } from "../../../../src/internal/statements/protocol/attachment.ts"
import { memberLayer } from "../../../memberLayer.ts"
import { OneDatabase } from "../../../OneDatabase.ts"

const storages = {
  file: (directory: string) => FileStorage.layer({ directory }),
  sqlite: (directory: string) => SqliteStorage.layer({ file: join(directory, "node.db") })
}

type Kind = keyof typeof storages

const run = <A, E>(
  directory: string,
  program: Effect.Effect<A, E, SqlClient.SqlClient | Raft.Raft>,
  kind: Kind = "file"
) => {
  const members = [{ id: "n1", address: "" }]
  const node = memberLayer({ id: "n1", bootstrap: { members }, file: join(directory, "app.db") }).pipe(
    Layer.provide([storages[kind](join(directory, "raft")), MemoryNetwork.layerTransport]),
    Layer.provide(MemoryNetwork.layer())
  )
  return Effect.provide(program, Layer.fresh(node))
}

const query = (text: string) => Effect.flatMap(SqlClient.SqlClient, (sql) => sql.unsafe(text))

const fill = Effect.andThen(query("CREATE TABLE notes (text)"), query("INSERT INTO notes VALUES (zeroblob(100000))"))

const count = query("SELECT count(*) AS n FROM notes")

const exec = (file: string, sql: string): void => {
  const database = new DatabaseSync(file)
  database.exec(sql)
  database.close()
}

/** The database's files and their bytes, apart from the lock file. */
const filesIn = (directory: string) =>
  fs.readdirSync(directory).filter((name) => name.startsWith("app.db") && !name.includes("-lock"))
    .map((name) => [name, fs.readFileSync(join(directory, name)).toString("base64")])

const assertRejected = Effect.fnUntraced(function*(directory: string, message: string, kind?: Kind) {
  const before = filesIn(directory)
  const error = yield* Effect.flip(run(directory, Effect.void, kind))
  assert.strictEqual(error._tag === "StorageError" && error.reason._tag, "Foreign")
  assert.include(error.message, message)
  assert.deepStrictEqual(filesIn(directory), before)
})

const plain = "CREATE TABLE customers (name); INSERT INTO customers VALUES ('first')"

it.live.each<[string, string, (file: string) => void]>([
  ["a plain database", "did not create", (file) => exec(file, plain)],
  ["a database in WAL mode", "did not create", (file) => exec(file, `PRAGMA journal_mode = WAL; ${plain}`)],
  ["a database whose rows are in its WAL", "did not create", (file) => {
    const source = file.replace("app.db", "source.db")
    const database = new DatabaseSync(source)
    database.exec(`PRAGMA journal_mode = WAL; ${plain}`)
    for (const part of ["", "-wal", "-shm"]) fs.copyFileSync(source + part, file + part)
    database.close()
  }],
  ["a text file", "not a SQLite database", (file) => fs.writeFileSync(file, "x")],
  ["a database that an older version adopted", "in no log", (file) =>
    exec(
      file,
      `${plain}; CREATE TABLE effect_raft (id INTEGER PRIMARY KEY, term, position, log, second, sample);
      INSERT INTO effect_raft VALUES (0, 1, 5, -1, 0, '')`
    )]
])("%s is rejected and stays unchanged", ([, message, create]) =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    create(join(directory, "app.db"))
    yield* assertRejected(directory, message)
  }))

it.live("a database is rejected while its log is missing, and opens once the log is back", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const [log, unmounted] = [join(directory, "raft"), join(directory, "unmounted")]
    yield* run(directory, fill)
    fs.renameSync(log, unmounted)
    yield* assertRejected(directory, "log is empty")
    fs.rmSync(log, { recursive: true })
    fs.renameSync(unmounted, log)
    assert.deepStrictEqual(yield* run(directory, count), [{ n: 1 }])
  }))

it.live.each<Kind>(["file", "sqlite"])(
  "a sole voter whose %s log has lost its end starts only without its database",
  (kind) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [log, shorter] = [join(directory, "raft"), join(directory, "shorter")]
      yield* run(directory, fill, kind)
      fs.cpSync(log, shorter, { recursive: true })
      yield* run(directory, query("INSERT INTO notes VALUES (1)"), kind)
      fs.rmSync(log, { recursive: true })
      fs.renameSync(shorter, log)
      for (let n = 0; n < 2; n++) yield* assertRejected(directory, "To accept the loss", kind)
      for (const part of ["", "-wal", "-raft-checkpoint"]) fs.rmSync(join(directory, `app.db${part}`), { force: true })
      assert.deepStrictEqual(yield* run(directory, count, kind), [{ n: 1 }])
    })
)

it.live("a truncated database behind a symbolic link is set aside and rebuilt, and the link stays", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const [link, file] = [join(directory, "app.db"), join(directory, "target.db")]
    fs.symlinkSync("target.db", link)
    yield* run(directory, Effect.andThen(fill, Effect.flatMap(Raft.Raft, ({ snapshot }) => snapshot)))
    fs.truncateSync(file, 40_960)
    assert.deepStrictEqual(yield* run(directory, count), [{ n: 1 }])
    assert.strictEqual(fs.statSync(`${file}-raft-replaced-1`).size, 40_960)
    assert.isTrue(fs.lstatSync(link).isSymbolicLink())
  }))

it.live("a node whose database is replaced while it runs stops, and serves no rows of the other file", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const file = join(directory, "app.db")
    const replace = Effect.sync(() => {
      fs.copyFileSync(file, `${file}.copy`)
      fs.renameSync(`${file}.copy`, file)
    })
    const writes = Effect.forever(Effect.delay(Effect.ignore(query("DELETE FROM notes")), 100))
    const stopped = Effect.raceFirst(writes, Effect.flatMap(Raft.Raft, ({ stopped }) => stopped))
    const [, , fatal, read] = yield* run(directory, Effect.all([fill, replace, stopped, Effect.exit(count)]))
    assert.include(String(fatal.cause), "deleted or replaced")
    assert.isTrue(Exit.isFailure(read))
  }))

it.live("after a disaster recovery, a database that is ahead of the log is set aside and no write is skipped", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const inserts = Array.from({ length: 20 }, (_, n) => query(`INSERT INTO notes VALUES ('note ${n}.')`))
    yield* run(directory, Effect.all([query("CREATE TABLE notes (text)"), ...inserts]))
    for (const name of fs.readdirSync(join(directory, "raft")).filter((name) => name.endsWith(".wal"))) {
      const bytes = fs.readFileSync(join(directory, "raft", name))
      const at = bytes.indexOf("note 5.")
      if (at >= 0) fs.writeFileSync(join(directory, "raft", name), bytes.fill(0, at, at + 1))
    }
    const recover = Effect.gen(function*() {
      const raft = yield* Raft.Raft
      const plan = LastResort.plan([yield* raft.summary])
      return typeof plan === "string" ? yield* Effect.fail(plan) : yield* raft.forceMembership(plan)
    })
    const recovered = eventually("the recovery succeeds", recover, { every: 200 })
    const counts = yield* run(directory, Effect.andThen(recovered, Effect.all([count, inserts[0]!, count])))
    assert.deepStrictEqual(counts, [[{ n: 5 }], [], [{ n: 6 }]])
    const kept = new DatabaseSync(join(directory, "app.db-raft-orphaned-1"))
    assert.strictEqual(kept.prepare("SELECT count(*) AS n FROM notes").get()?.["n"], 20)
    kept.close()
  }))

it.effect("a store keeps two replaced files, every orphaned file, and files that only resemble its own", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const file = join(directory, "app.db")
    for (const name of ["part-3", "partner", "replaced-1.bak"]) fs.writeFileSync(`${file}-raft-${name}`, "")
    const store = new FileStore(file)
    for (const category of ["replaced", "orphaned"] as const) {
      for (let n = 0; n < 3; n++) {
        store.open().close()
        store.setAside(category)
      }
    }
    store.close()
    assert.deepStrictEqual(
      filesIn(directory).map(([name]) => name!.slice("app.db-raft-".length)).sort(),
      ["orphaned-1", "orphaned-2", "orphaned-3", "partner", "replaced-1.bak", "replaced-2", "replaced-3"]
    )
  }))

it.effect.each([false, true])(
  "a restore sets aside an adopted database, unless the snapshot has the adopted tables too: %s",
  (isShared) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [file, other] = [join(directory, "app.db"), join(directory, "other.db")]
      for (const each of isShared ? [file, other] : [file]) exec(each, plain)
      const [target, source] = [new OneDatabase(new FileStore(file)), new OneDatabase(new FileStore(other))]
      for (const each of [target, source]) each.run("CREATE TABLE t (n)")
      source.database.close()
      target.database.bindToDisk(7)
      target.database.beginRestore(1)
      target.database.writeRestore(new Attachment([fs.readFileSync(other)]))
      target.database.finishRestore()
      assert.strictEqual(target.database.takeSetAside()?.category, isShared ? undefined : "orphaned")
      target.database.close()
    })
)

describe("the decision for a database", () => {
  const boundary = { ...Log.empty().boundary, index: 10, term: 2 }
  const snapshot = { ...boundary, size: 1, checksum: 1 }
  const compacted = Log.beginAt(Log.empty(), boundary)
  const restored = { incarnation: 7, hardState: { term: 2, votedFor: undefined }, log: compacted, snapshot }
  const used = { ...restored, log: Log.append(compacted, [{ start: 11, term: 3 }], 20, []) }
  const own: OwnDatabase = {
    kind: "replica",
    log: 7,
    position: { term: 3, index: 15 },
    isAdopted: false,
    isCorrupt: false
  }

  const withVoters = (...ids: ReadonlyArray<string>) => {
    const membership = Membership.make(ids.map((id) => ({ id, address: "" })))
    return { ...used, log: { ...used.log, boundary: { ...boundary, membership } } }
  }
  const sole = withVoters("n1")
  const recovered = { ...sole, hardState: { term: LogPosition.nextEpoch(3), votedFor: "n1" } }
  const corruption = new Corrupt({ path: "", offset: 0, detail: "" })
  const lostUpTo = (last: number) => ({ ...sole, damaged: { term: 3, lastTerm: 3, last, found: corruption } })
  const ahead = { position: { term: 3, index: 21 } }

  it.each<[string, Partial<OwnDatabase>, Parameters<typeof decide>[1], string]>([
    ["at the end of a sole voter's log", { position: { term: 3, index: 20 } }, sole, "open"],
    ["ahead of a sole voter's log", ahead, sole, "reject"],
    ["corrupt and ahead of a sole voter's log", { ...ahead, isCorrupt: true }, sole, "reject"],
    ["ahead of the log of one of two voters", ahead, withVoters("n1", "n2"), "open"],
    ["ahead of a learner's log", ahead, withVoters("n2"), "open"],
    ["ahead of the log after a disaster recovery", ahead, recovered, "open"],
    ["ahead of a log that awaits repair", ahead, lostUpTo(21), "open"],
    ["ahead of a corrupt log that needs no repair", ahead, lostUpTo(20), "reject"],
    ["in the log", {}, used, "open"],
    ["behind the snapshot", { position: { term: 1, index: 5 } }, used, "open"],
    ["ahead of the log", { position: { term: 3, index: 21 } }, used, "open"],
    ["at an index that has another term", { position: { term: 2, index: 15 } }, used, "open"],
    ["of another node", { log: 8 }, used, "reject"],
    ["from before a restored backup", { log: 8 }, restored, "orphaned"],
    ["ahead of a log that lost all entries since its restore", { position: { term: 9, index: 21 } }, restored, "open"],
    ["marked as diverged", { log: -7 }, used, "replaced"],
    ["marked as diverged on another node", { log: -8 }, used, "reject"],
    ["marked by an older version", { log: -1 }, used, "orphaned"],
    ["adopted, with a snapshot", { isAdopted: true }, used, "open"],
    ["adopted and diverged", { isAdopted: true, log: -7 }, used, "orphaned"],
    ["corrupt and ahead of the log", { isCorrupt: true, position: { term: 3, index: 21 } }, used, "orphaned"]
  ])("%s", (_, found, log, expected) => {
    const decision = decide({ ...own, ...found }, log, "n1")
    assert.strictEqual(decision.action === "setAside" ? decision.category : decision.action, expected)
  })
})
