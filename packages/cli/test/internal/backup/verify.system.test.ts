/** Which commands compare a backup's indexes with their tables. A mismatch under a valid checksum reveals that. */
import * as Backup from "@effect-raft/storage/Backup"
import * as RetainedLog from "@effect-raft/storage/RetainedLog"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import { readdirSync } from "node:fs"
import { crc32 } from "node:zlib"
import * as SqlNodes from "../../SqlNodes.ts"

it.live("indexes are checked again only by verify, or if their snapshot may never have been checked", () =>
  Effect.gen(function*() {
    const { path, run, start, succeed } = yield* SqlNodes.make
    const { directory, flags, raft, sql } = yield* start("app")
    yield* sql`CREATE TABLE users (name TEXT UNIQUE)`
    yield* sql`INSERT INTO users VALUES ('needle')`
    yield* succeed("backup", path("remote"), ...flags)
    yield* sql`INSERT INTO users VALUES ('other')`
    yield* raft.snapshot
    const local = yield* Backup.make({ directory, file: path("local") })
    const { bytes, description } = yield* Backup.open(path("remote"))
    for (const each of [description, local.description, ...(yield* RetainedLog.open(directory)).snapshots]) {
      assert.isTrue(each.isStateChecked)
    }

    const state = Buffer.concat(yield* Stream.runCollect(bytes))
    state.write("noodle", state.lastIndexOf("needle"))
    const save = Effect.fnUntraced(function*(name: string, format: number, checksum = crc32(state)) {
      const membership = { ...Membership.make(description.members), format, lastChange: 1 }
      const snapshot = { ...description, membership, checksum }
      yield* Backup.save(
        yield* Backup.receive({ cluster: "app", node: "n1", snapshot, bytes: Stream.make(state) }),
        path(name)
      )
    })
    const restore = (name: string) => ["restore", path(name), path("new"), "--cluster", "new", "--members", "n1=n1:1"]
    const exportOf = (name: string) => ["sql", "export", path(`${name}.db`), "--backup", path(name)]
    const assertFound = (...args: Array<string>) =>
      Effect.map(run(...args), ({ code, err, out }) => {
        assert.include(out + err, "missing from index", args.join(" "))
        assert.strictEqual(code, 1)
      })

    yield* save("checked", 2)
    yield* save("older", 1)
    yield* save("no-checksum", 2, 0)
    // The header of a database in memory does not have the WAL mode.
    state.subarray(state.indexOf("SQLite format 3")).fill(1, 18, 20)
    yield* save("memory", 2)
    for (const name of ["older", "no-checksum", "memory"]) yield* assertFound(...restore(name))
    yield* assertFound(...exportOf("older"))
    yield* assertFound("verify", path("checked"))
    yield* succeed(...exportOf("checked"))
    yield* succeed(...restore("checked"), "--dry-run")

    yield* succeed(...restore("checked"), "--skip-database-check")
    yield* assertFound("backup", path("new", "n1"), path("again"))
    yield* assertFound(
      "sql",
      "recover",
      path("new", "n1"),
      path("recovered.db"),
      "--before",
      `${description.index + 1}`
    )
  }))

it.live("a damaged page under a valid checksum gets into neither a backup nor an export", () =>
  Effect.gen(function*() {
    const { path, run, start, succeed } = yield* SqlNodes.make
    const { flags, sql } = yield* start("app")
    yield* sql`CREATE TABLE notes (text TEXT)`
    yield* sql`INSERT INTO notes VALUES ('needle')`
    yield* succeed("backup", path("intact"), ...flags)
    const { bytes, description } = yield* Backup.open(path("intact"))
    const state = Buffer.concat(yield* Stream.runCollect(bytes))
    const offset = state.indexOf("needle")
    state[offset - (offset - state.indexOf("SQLite format 3")) % 4096] = 0x4d
    const membership = { ...Membership.make(description.members), format: 2, lastChange: 1 }
    const snapshot = { ...description, membership, checksum: crc32(state) }
    const damaged = yield* Backup.receive({ cluster: "app", node: "n1", snapshot, bytes: Stream.make(state) })
    yield* Backup.save(damaged, path("damaged"))
    const cluster = ["--cluster", "new", "--members", "n1=n1:1"]
    yield* succeed("restore", path("damaged"), path("new"), ...cluster, "--skip-database-check")

    const before = readdirSync(path())
    const backup = ["backup", path("new", "n1"), path("again")]
    for (const args of [backup, ["sql", "export", path("plain.db"), "--backup", path("damaged")]]) {
      const { code, err } = yield* run(...args)
      assert.include(err, "is corrupt")
      assert.strictEqual(code, 1)
    }
    assert.deepStrictEqual(readdirSync(path()), before)
  }))
