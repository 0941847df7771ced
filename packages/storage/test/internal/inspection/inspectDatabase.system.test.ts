import * as Backup from "@effect-raft/storage/Backup"
import * as Inspection from "@effect-raft/storage/Inspection"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { type Log, Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Databases } from "../../../src/internal/sqlite/database.ts"
import { kill, lastDurable, start, waitForLine } from "../../HolderProcess.ts"
import { idleThreads } from "../../IdleThreads.ts"
import { assertContents, change, copy, journalOf, live, newFile, type Opened } from "../../sqliteFile.ts"
import { commands, identity, reason, write } from "../../workload.ts"

const membership = Membership.make([{ id: "n1", address: "host:1" }])
const state = new Uint8Array(600_000).map((_, at) => at * 31)
const snapshot: Log.Snapshot = { index: 6, term: 1, membership, size: state.length, checksum: crc32(state) }

const fill = Effect.fnUntraced(function*(storage: Opened) {
  yield* storage.write([write({ hardState: { term: 1, votedFor: "n1" } })])
  for (let index = 1; index <= 10; index++) {
    yield* storage.write([write({ entries: commands(index, 1, `${index}`.repeat(5000)) })])
  }
  yield* storage.takeSnapshot(6, Stream.make(state))
  yield* storage.write([write({ snapshot, boundary: { index: 3, term: 1, membership } })])
})

/** Ten entries, the first three of which were deleted, and a snapshot of the first six in three blocks. */
const filled = Effect.tap(newFile, (file) => live(file, fill))

/** Inspects the directory, and asserts that no file changed. */
const inspect = Effect.fnUntraced(function*(file: string) {
  const directory = dirname(file)
  // SQLite's shared-memory file may change.
  const names = () => readdirSync(directory).filter((name) => !name.endsWith("-shm")).sort()
  const contents = () => names().map((name) => [name, readFileSync(join(directory, name))])
  const before = contents()
  const report = yield* Inspection.inspect(directory)
  assert.deepStrictEqual(contents(), before)
  return report
})

const kinds = ({ damage }: Inspection.Report) => damage.map(({ _tag }) => _tag)

/** Corrupts the first page of a table or an index, and returns its offset. */
const breakPage = (file: string, name: string): number => {
  const database = new DatabaseSync(file)
  const found = database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").get(name)
  database.close()
  const offset = (Number(found?.["rootpage"]) - 1) * 4096
  const bytes = readFileSync(file)
  bytes[offset] = 0
  writeFileSync(file, bytes)
  return offset
}

describe("an inspection of a SQLite file", () => {
  it.effect("identifies the node and describes the contents, given the directory or the file", () =>
    Effect.gen(function*() {
      const file = yield* filled

      const report = yield* inspect(file)

      assert.deepStrictEqual([report.owner, report.damage], [identity, []])
      const entries = { first: 4, last: 10, firstTerm: 1, lastTerm: 1 }
      assert.deepStrictEqual(report.entries, entries)
      assert.deepStrictEqual(report.files.map(({ entries, format, name }) => [name, format, entries]), [
        ["node.db", 1, entries]
      ])
      assert.deepStrictEqual([report.snapshot, report.isSnapshotWhole], [snapshot, true])
      const link = `${file}-link`
      symlinkSync(file, link)
      for (const path of [file, link]) {
        assert.deepStrictEqual(yield* Inspection.inspect(path), { ...report, directory: path })
      }
    }).pipe(Effect.provide(idleThreads)))

  it.effect("finds the same corruption as a node, and finds corrupt snapshots immediately", () =>
    Effect.gen(function*() {
      const sabotages: ReadonlyArray<readonly [string, ReadonlyArray<Inspection.Damage["_tag"]>, boolean]> = [
        ["UPDATE entries SET checksum = 1 WHERE first = 8", ["Lost"], true],
        ["UPDATE blocks SET checksum = 1 WHERE place > 0", ["Snapshot", "Snapshot"], false],
        ["DELETE FROM blocks WHERE place = 1", ["Refused"], false],
        ["UPDATE facts SET checksum = 1 WHERE name = 'progress'", ["Refused"], false]
      ]
      for (const [sql, expected, isSnapshotWhole] of sabotages) {
        const file = yield* filled
        change(file, sql)

        const report = yield* inspect(file)

        assert.deepStrictEqual(
          [kinds(report), report.isSnapshotWhole, report.owner],
          [expected, isSnapshotWhole, identity]
        )
        assert.isTrue(report.damage.every(({ offset, path }) => path === file && offset % 4096 === 0))
        if (expected[0] === "Lost") {
          const [lost] = report.damage
          assert.deepStrictEqual(lost?._tag === "Lost" && lost.entries, { first: 8, last: 10 })
        }
      }
    }).pipe(Effect.provide(idleThreads)))

  it.effect("checks the page structure, including pages that a node does not read before it writes", () =>
    Effect.gen(function*() {
      const [early, late] = [yield* filled, yield* filled]
      const offsets = [breakPage(early, "entries"), breakPage(late, "sqlite_autoindex_facts_1")]

      const [fatal, hidden] = [yield* inspect(early), yield* inspect(late)]

      assert.deepStrictEqual(
        [new Set(kinds(fatal)), new Set(kinds(hidden))],
        [new Set(["Refused"]), new Set(["Hidden"])]
      )
      assert.deepStrictEqual([fatal, hidden].map(({ damage }) => damage[0]?.offset), offsets)
      const found = yield* reason(live(early, () => Effect.void))
      assert.isTrue(found._tag === "Corrupt" && found.offset === offsets[0])
      const writing = live(late, (storage) => storage.write([write({ hardState: { term: 2, votedFor: undefined } })]))
      assert.strictEqual((yield* reason(writing))._tag, "Corrupt")
    }).pipe(Effect.provide(idleThreads)))

  it.effect("fails if the directory has no node database, or several", () =>
    Effect.gen(function*() {
      const [text, other, several] = [yield* newFile, yield* newFile, yield* newFile]
      writeFileSync(text, "no database".repeat(500))
      change(other, "CREATE TABLE mine (value)")
      yield* live(several, () => Effect.void)
      yield* live(join(dirname(several), "other"), () => Effect.void)

      for (const path of [text, other, dirname(text), dirname(other), dirname(several)]) {
        assert.strictEqual((yield* Effect.flip(Inspection.inspect(path)))._tag, "NotAStorage")
      }
      assert.match(
        (yield* Effect.flip(Inspection.inspect(dirname(several)))).message,
        /it contains node.db and other: specify one of them/
      )
      assert.deepStrictEqual((yield* Inspection.inspect(several)).damage, [])

      // The lock file shows that a node has tried to use this file, and will try again.
      yield* reason(live(text, () => Effect.void))
      assert.deepStrictEqual(kinds(yield* inspect(text)), ["Refused"])
    }).pipe(Effect.provide(idleThreads)))

  it.effect("does not report a replicated SQL database as a corrupt log", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      change(file, "CREATE TABLE effect_raft (value); PRAGMA user_version = 7")
      writeFileSync(`${file}-lock`, "")
      for (const path of [file, dirname(file)]) {
        assert.strictEqual((yield* Effect.flip(Inspection.inspect(path)))._tag, "NotAStorage")
      }
    }).pipe(Effect.provide(idleThreads)))
})

describe("an inspection of a SQLite file that was copied from a running node", () => {
  it.effect("includes the WAL, and leaves no extra file behind", () =>
    Effect.gen(function*() {
      const [file, other] = [yield* newFile, yield* newFile]
      const child = yield* start("SqliteStorage", file, 20)
      yield* waitForLine(child, "20")
      copy(file, other)
      const names = readdirSync(dirname(other))

      const report = yield* Inspection.inspect(other)

      assert.deepStrictEqual([report.damage, report.entries?.last], [[], 20])
      assert.deepStrictEqual(readdirSync(dirname(other)), names)
    }))
})

describe("an inspection of the SQLite file of a running node", () => {
  it.effect("sees all acknowledged writes, and does not disturb the node", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const child = yield* start("SqliteStorage", file, 1000)
      let last = lastDurable(yield* waitForLine(child, "20"))
      const writing = yield* Effect.forkChild(waitForLine(child, "1000"), { startImmediately: true })
      while (writing.pollUnsafe() === undefined) {
        const { damage, entries } = yield* Inspection.inspect(dirname(file))
        assert.deepStrictEqual(damage, [])
        assert.isAtLeast(entries?.last ?? 0, last)
        last = entries?.last ?? 0
      }
      assert.strictEqual((yield* Inspection.inspect(file)).entries?.last, 1000)
      assert.strictEqual((yield* reason(live(file, () => Effect.void)))._tag, "Locked")
      yield* kill(child)

      const { damage, entries } = yield* inspect(file)
      assert.deepStrictEqual(damage, [])
      assert.strictEqual(yield* live(file, assertContents), entries?.last)
    }).pipe(Effect.provide(idleThreads)))

  it.effect("does not release the lock of a node in the same process", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      yield* live(file, (storage) =>
        Effect.gen(function*() {
          yield* fill(storage)
          assert.deepStrictEqual((yield* Inspection.inspect(file)).snapshot, snapshot)
          yield* waitForLine(yield* start("SqliteStorage", file, 0), "Locked")
          yield* storage.write([write({ entries: commands(11, 1, "eleven") })])
        }).pipe(Effect.provide(idleThreads)))
      assert.strictEqual((yield* inspect(file)).entries?.last, 11)
    }).pipe(Effect.provide(idleThreads)))

  it.effect("discards its results if a node is started on the file in the meantime", () =>
    Effect.gen(function*() {
      const file = yield* filled
      const databases = yield* Databases
      const readView = Effect.flatMap(databases.openReadOnly(file), (view) =>
        Effect.gen(function*() {
          const count = view.run("read", [{ sql: "SELECT count(*) AS count FROM entries", values: [] }])
          assert.deepStrictEqual((yield* count)[0]?.[0]?.["count"], 10)
          yield* live(
            file,
            () => Effect.flatMap(reason(count), ({ _tag }) => Effect.sync(() => assert.strictEqual(_tag, "Locked")))
          )
        }).pipe(Effect.provide(idleThreads)))
      yield* Effect.scoped(readView)
    }).pipe(Effect.provide(idleThreads)))

  it.effect("reports corruption in the WAL of a killed process, with its offset", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const child = yield* start("SqliteStorage", file, 20)
      yield* waitForLine(child, "20")
      yield* kill(child)
      const journal = readFileSync(journalOf(file))
      const at = journal.indexOf("entry 3")
      journal[at] = 0
      writeFileSync(journalOf(file), journal)

      const { damage: [found], owner } = yield* inspect(file)

      assert.deepStrictEqual([found?._tag, found && basename(found.path), owner], ["Refused", "node.db-wal", identity])
      assert.isTrue(found !== undefined && found.offset <= at && found.offset + 4120 > at)
    }).pipe(Effect.provide(idleThreads)))
})

describe("a backup of a SQLite file", () => {
  it.effect("contains the current snapshot, even after a crash, and fails if the snapshot is corrupt", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const crashed = join(dirname(yield* newFile), "crashed.db")
      yield* live(file, (storage) => Effect.andThen(fill(storage), Effect.sync(() => copy(file, crashed))))
      const target = join(dirname(file), "monday.backup")

      const { description, entriesBehind } = yield* Backup.make({ directory: dirname(crashed), file: target })

      assert.deepStrictEqual([description.index, description.checksum, entriesBehind], [6, snapshot.checksum, 4])
      const { bytes } = yield* Backup.open(target)
      const size = yield* Stream.runFold(bytes, () => 0, (sum, chunk) => sum + chunk.length)
      assert.strictEqual(size, state.length)

      change(file, "UPDATE blocks SET checksum = 1 WHERE place = 2")
      const found = yield* reason(Backup.make({ directory: file, file: `${target}-2` }))
      assert.isTrue(found._tag === "Corrupt" && found.path === file && found.offset > 0)
    }).pipe(Effect.provide(idleThreads)))
})
