import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { type Log, Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import { readFileSync, writeFileSync } from "node:fs"
import { change, journalOf, live, newFile, open } from "./sqliteFile.ts"
import { commands, identity, reason, write } from "./workload.ts"

const membership = Membership.make([{ id: "n1", address: "host:1" }])
const state = new Uint8Array(600_000).map((_, at) => at * 31)
const snapshot: Log.Snapshot = { index: 6, term: 1, membership, size: state.length, checksum: crc32(state) }

/** Ten entries, one per row, and a snapshot of the first six. */
const filled = Effect.tap(newFile, (file) =>
  live(file, (storage) =>
    Effect.gen(function*() {
      yield* storage.write([write({ hardState: { term: 1, votedFor: "n1" } })])
      for (let index = 1; index <= 10; index++) {
        yield* storage.write([write({ entries: commands(index, 1, `${index}`) })])
      }
      yield* storage.takeSnapshot(6, Stream.make(state))
      yield* storage.write([write({ snapshot, boundary: { index: 3, term: 1, membership } })])
    })))

describe("a corrupt SQLite file", () => {
  for (
    const [what, sql] of [
      ["corrupt metadata", "UPDATE facts SET value = replace(value, 'n1', 'n2') WHERE name = 'progress'"],
      ["a missing metadata row", "DELETE FROM facts WHERE name = 'beginning'"],
      ["a partly missing snapshot", "DELETE FROM blocks WHERE place = 1"]
    ] as const
  ) {
    it.effect(`is rejected for ${what}`, () =>
      Effect.gen(function*() {
        const file = yield* filled
        change(file, sql)
        const before = readFileSync(file)

        const found = yield* reason(open(file))

        assert.isTrue(found._tag === "Corrupt" && found.path === file)
        assert.isTrue(readFileSync(file).equals(before))
      }))
  }

  it.effect("reports the page of a corrupt snapshot block when it is read", () =>
    Effect.gen(function*() {
      const file = yield* filled
      change(file, "UPDATE blocks SET bytes = zeroblob(length(bytes)) WHERE place = 1")

      yield* live(file, (storage) =>
        Effect.gen(function*() {
          assert.strictEqual((yield* storage.readSnapshot(snapshot, 0, 200_000)).length, 200_000)
          const found = yield* reason(storage.readSnapshot(snapshot, 200_000, 200_000))
          assert.isTrue(found._tag === "Corrupt" && found.offset > 0 && found.offset % 4096 === 0)
        }))
    }))

  it.effect("loses all entries from the first missing or corrupt one, and reports the former end of the log", () =>
    Effect.gen(function*() {
      for (
        const sql of [
          "DELETE FROM entries WHERE first = 8",
          "DELETE FROM entries WHERE first >= 8",
          "UPDATE entries SET checksum = 1 WHERE first = 8",
          "UPDATE entries SET first = 800 WHERE first = 8"
        ]
      ) {
        const file = yield* filled
        change(file, sql)

        const { damaged, hardState, log } = yield* open(file)

        assert.deepStrictEqual([damaged?.last, damaged?.lastTerm, damaged?.term], [10, 1, 1])
        assert.deepStrictEqual([log.last, hardState], [7, { term: 2, votedFor: undefined }])
      }
    }))

  it.effect("loses all entries starting at a stale row", () =>
    Effect.gen(function*() {
      const file = yield* filled
      change(file, "CREATE TABLE old AS SELECT * FROM entries WHERE first = 8")
      const replacing = [7, 8, 9].map((index) => write({ entries: commands(index, 3, "new") }))
      yield* live(
        file,
        (storage) =>
          storage.write([write({ truncateAfter: 6, hardState: { term: 3, votedFor: undefined } }), ...replacing])
      )
      change(file, "INSERT OR REPLACE INTO entries SELECT * FROM old")

      const { damaged, log } = yield* open(file)

      assert.deepStrictEqual([damaged?.last, damaged?.lastTerm, log.last], [9, 3, 7])
    }))

  it.effect("reports the larger loss if a second one follows", () =>
    Effect.gen(function*() {
      const file = yield* filled
      change(file, "DELETE FROM entries WHERE first = 8")
      yield* live(file, (storage) => storage.write([write({ entries: commands(8, 1, "again") })]))
      change(file, "UPDATE entries SET checksum = 1 WHERE first = 8")

      const { damaged, log } = yield* open(file)

      assert.deepStrictEqual([damaged?.last, damaged?.lastTerm, log.last], [10, 1, 7])
    }))

  it.effect("stays unchanged until the first write", () =>
    Effect.gen(function*() {
      const file = yield* filled
      yield* open(file)
      change(file, "UPDATE entries SET checksum = 1 WHERE first = 5; PRAGMA wal_checkpoint(TRUNCATE)")
      const before = readFileSync(file)

      // The worker thread handles these reads after all earlier requests.
      yield* live(file, (storage) =>
        Effect.gen(function*() {
          for (let times = 0; times < 5; times++) yield* storage.readSnapshot(snapshot, 0, 1000)
        }))

      assert.isTrue(readFileSync(file).equals(before))
    }))

  it.effect("does not need entries that a snapshot covers, and continues after the snapshot", () =>
    Effect.gen(function*() {
      const file = yield* filled
      change(file, "UPDATE entries SET checksum = 1 WHERE first = 5")

      for (const last of [6, 8]) {
        yield* live(file, (storage) =>
          Effect.gen(function*() {
            const { damaged, log } = storage.loaded
            assert.deepStrictEqual([damaged?.last, log.boundary.index, log.last], [10, 6, last])
            if (last === 6) yield* storage.write([write({ entries: commands(7, 2, "seven", "eight") })])
            assert.strictEqual((yield* storage.read(7, 8, 1000)).ends.length, 2)
          }))
      }
    }))
})

it.effect("entries truncated during a read are reported as missing, and later corruption as corruption", () =>
  Effect.gen(function*() {
    const file = yield* filled
    yield* live(file, (storage) =>
      Effect.gen(function*() {
        const writing = yield* Effect.forkChild(storage.write([write({ truncateAfter: 6 })]), {
          startImmediately: true
        })
        assert.strictEqual((yield* reason(storage.read(7, 10, 1000)))._tag, "Failed")
        yield* Fiber.join(writing)
        assert.strictEqual((yield* storage.read(4, 6, 1000)).ends.length, 3)
        change(file, "UPDATE entries SET checksum = 1 WHERE first = 5")
        assert.strictEqual((yield* reason(storage.read(4, 6, 1000)))._tag, "Corrupt")
      }))
  }))

describe("a file with foreign contents", () => {
  it.effect("is rejected if it belongs to another node, with the offset of the owner's page", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      yield* open(file)

      const found = yield* reason(live(file, () => Effect.void, { ...identity, node: "n2" }))

      assert.isTrue(found._tag === "Foreign" && found.offset === 4096)
    }))

  it.effect("is rejected and not changed: plain text, another database, a newer version, a WAL without its database", () =>
    Effect.gen(function*() {
      const [text, other, later, alone] = [yield* newFile, yield* newFile, yield* newFile, yield* newFile]
      writeFileSync(text, "no database".repeat(500))
      change(other, "CREATE TABLE mine (value)")
      yield* open(later)
      change(later, "PRAGMA user_version = 99")
      writeFileSync(journalOf(alone), "all that is left")

      const files = [text, other, later, journalOf(alone)]
      const before = files.map((file) => readFileSync(file))
      const found = yield* Effect.forEach([text, other, later, alone], (file) => reason(open(file)))

      assert.deepStrictEqual(found.map((each) => [each._tag, "offset" in each && each.offset]), [
        ["Corrupt", 0],
        ["Corrupt", 68],
        ["UnsupportedFormat", 60],
        ["Corrupt", 0]
      ])
      assert.deepStrictEqual(files.map((file) => readFileSync(file)), before)
    }))
})
