/** `doctor`, `verify`, `backup` and `restore` on corrupt SQL databases. */
import * as Backup from "@effect-raft/storage/Backup"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import { existsSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { crc32 } from "node:zlib"
import { corruptLeaf, createDocs, leafIn } from "../../sql/test/files/corruption.ts"
import * as SqlNodes from "./SqlNodes.ts"

it.live.each(["file", "sqlite"] as const)(
  "doctor finds the database of a node with %s storage, and its advice repairs a corrupt one",
  (storage) =>
    Effect.gen(function*() {
      const { path, root, run, start, succeed } = yield* SqlNodes.make
      const { directory, sql, stop } = yield* start("app", { storage })
      const file = path("app.replica")
      yield* sql.unsafe(createDocs)
      assert.include(yield* succeed("doctor", directory), `Database ${file} is intact`)
      yield* stop
      corruptLeaf(file)
      const before = readdirSync(root)
      for (const target of [directory, file]) {
        const { code, out } = yield* run("doctor", target)
        assert.deepStrictEqual([code, out.includes(`CORRUPT database ${file}`), out.includes("OK")], [1, true, false])
      }
      assert.deepStrictEqual(readdirSync(root), before)
      renameSync(file, path("moved"))
      assert.include((yield* run("doctor", path("moved"))).out, "CORRUPT database")
      writeFileSync(file, "")
      assert.include((yield* run("doctor", directory)).out, "CORRUPT database")
      writeFileSync(file, Buffer.alloc(8192))
      assert.include((yield* run("doctor", file)).out, "1. If this file is the database of @effect-raft/sql")
      rmSync(file)
      assert.include(yield* succeed("doctor", directory), "is missing")
      const restarted = yield* start("app", { storage })
      assert.deepStrictEqual(yield* restarted.sql`SELECT count(body) AS n FROM docs`, [{ n: 1200 }])
    }),
  60_000
)

it.live(
  "a backup with a corrupt database under a valid checksum is not verified, restored or kept",
  () =>
    Effect.gen(function*() {
      const { path, root, run, start, succeed } = yield* SqlNodes.make
      const { flags, sql } = yield* start("app")
      yield* sql.unsafe(createDocs)
      const intact = path("2020-01-01T000000Z.backup")
      yield* succeed("backup", intact, ...flags)
      assert.include(yield* succeed("verify", intact), "the database is intact")

      // What a version without the check would have made of a corrupt file.
      const { bytes, description } = yield* Backup.open(intact)
      const state = Buffer.concat(yield* Stream.runCollect(Stream.map(bytes, (chunk) => Buffer.from(chunk))))
      state[leafIn(state, state.indexOf("SQLite format 3"))] = 0x4d
      const membership = Membership.make(description.members)
      const snapshot = { ...description, index: description.index + 1, membership, checksum: crc32(state) }
      const corrupt = path("corrupt")
      yield* Backup.save(
        yield* Backup.receive({ cluster: "app", node: "n1", snapshot, bytes: Stream.make(state) }),
        corrupt
      )

      const restore = ["restore", corrupt, path("new"), "--cluster", "new", "--members", "n1=n1:1"]
      for (const args of [["verify", corrupt], restore]) {
        const { code, err, out } = yield* run(...args)
        assert.deepStrictEqual([code, /corrupt.*another backup/is.test(out + err)], [1, true])
      }
      assert.isFalse(existsSync(path("new")))
      const first = [...restore.with(2, path("only")).with(6, "n1=n1:1,n2=n2:1"), "--only", "n1"]
      assert.match(yield* succeed(...first, "--skip-database-check"), /--skip-database-check --only n2/)
      yield* succeed(...restore.with(4, "other"), "--skip-database-check")
      const { code, err } = yield* run("backup", path("new", "n1"), path("{time}.backup"), "--keep", "1")
      assert.deepStrictEqual([code, err.includes("Nothing was backed up")], [1, true])
      assert.deepStrictEqual(readdirSync(root).filter((name) => /backup|verify/.test(name)), [
        "2020-01-01T000000Z.backup"
      ])
    }),
  60_000
)
