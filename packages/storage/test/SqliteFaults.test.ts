import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { eventually } from "@effect-raft/testing/Stage"
import { assert, describe, it } from "@effect/vitest"
import { Config, ConfigProvider, Effect, Exit, Fiber, Layer, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import { Storage } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { statSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"
import { Connection } from "../src/internal/sqlite/connection.ts"
import { Databases, type Statement, Thread } from "../src/internal/sqlite/database.ts"
import { refusalOf } from "../src/internal/sqlite/statements.ts"
import { hear, lastSaid, start } from "./HolderProcess.ts"
import { boundaryAt, chunksOf, snapshotOf, stateOf } from "./LongLife.ts"
import { change, isAllThere, live, newFile, open } from "./sqliteFile.ts"
import { commands, identity, reason, write } from "./workload.ts"

/** Makes the transaction number `place` of an operation fail. */
const faulty = (operation: string, place: number, asked: Array<string>): Layer.Layer<never> => {
  const impossible: Statement = { sql: "SELECT json('{')", values: [] }
  let count = 0
  return Layer.effect(
    Databases,
    Effect.map(Databases, (databases) => ({
      ...databases,
      open: (path, mark) =>
        Effect.map(databases.open(path, mark), (database) => ({
          ...database,
          run: (name, statements) => {
            asked.push(name)
            const isHit = name === operation && ++count === place
            return database.run(name, isHit ? [...statements, impossible] : statements)
          }
        }))
    }))
  )
}

it.effect("a large snapshot goes to SQLite in parts, and is never in memory as a whole", () =>
  Effect.gen(function*() {
    const asked: Array<string> = []
    const pieces = Stream.fromIterable(Array.from({ length: 64 }, (_, place) => stateOf(65_536, place)))
    yield* live(
      yield* newFile,
      (storage) => storage.takeSnapshot(0, pieces),
      identity,
      faulty("none", 0, asked)
    )
    assert.isAbove(asked.filter((name) => name === "take a snapshot").length, 3)
  }))

describe("a SQLite database that refuses", () => {
  it.effect("a write gets no further one, and keeps the earlier ones", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const asked: Array<string> = []
      yield* live(
        file,
        (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(1, 1, "one", "two") })])
            const found = yield* reason(storage.write([write({ entries: commands(3, 1, "three") })]))
            assert.isTrue(found._tag === "Failed" && found.operation === "write" && found.path === file)
            const count = asked.length
            const calls: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
              storage.write([write({})]),
              storage.read(1, 2, 1000),
              storage.takeSnapshot(2, Stream.empty)
            ]
            for (const call of calls) assert.strictEqual((yield* reason(call))._tag, "Failed")
            assert.strictEqual(asked.length, count)
          }),
        identity,
        faulty("write", 2, asked)
      )

      assert.strictEqual((yield* open(file)).log.last, 2)
    }))

  it.effect("a part of a snapshot gets no further write, because both share one file", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      yield* live(
        file,
        (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(1, 1, "one") })])
            assert.strictEqual((yield* reason(storage.takeSnapshot(1, Stream.make(new Uint8Array(9)))))._tag, "Failed")
            assert.strictEqual((yield* reason(storage.write([write({})])))._tag, "Failed")
          }),
        identity,
        faulty("take a snapshot", 1, [])
      )

      assert.strictEqual((yield* open(file)).log.last, 1)
    }))

  it.effect("because its disk is full keeps all acknowledged writes, and goes on once there is room", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      // A limit on the size of the file replaces a full disk.
      const child = yield* start("SqliteStorage", file, 100_000, { shell: "ulimit -f 400" })
      const heard = yield* hear(child, "Failed")

      const last = yield* live(file, (storage) => isAllThere(storage))
      assert.isAtLeast(last, lastSaid(heard))
      assert.isAbove(lastSaid(heard), 10)
    }))
})

it.effect("SQLite syncs each transaction before the storage reports it as durable", () =>
  Effect.gen(function*() {
    const connection = Connection.open(yield* newFile, 1)
    // On macOS only the last two make the disk itself write. Other systems ignore them.
    const names = ["synchronous", "journal_mode", "locking_mode", "fullfsync", "checkpoint_fullfsync"]
    const found = connection.run(names.map((name) => ({ sql: `PRAGMA ${name}`, values: [] }))).flat()
    connection.close()

    assert.deepStrictEqual(found.flatMap(Object.values), [2, "wal", "normal", 1, 1])
  }))

it.effect("a SQLite file that is refused is not locked afterwards", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    writeFileSync(file, "no database".repeat(500))
    const attempt = Effect.sync(() => {
      try {
        Connection.open(file, 1).close()
        return "nothing"
      } catch (cause) {
        return refusalOf(file, cause)._tag
      }
    })

    assert.deepStrictEqual([yield* attempt, yield* attempt], ["Corrupt", "Corrupt"])
  }))

it.effect("a SQLite file reuses the space of old snapshots", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    const state = new Uint8Array(500_000)
    const membership = Membership.make([{ id: "n1", address: "host:1" }])
    const sizes: Array<number> = []
    for (let round = 1; round <= 8; round++) {
      yield* live(file, (storage) =>
        Effect.gen(function*() {
          const last = 10 * round
          const letters = Array.from({ length: 10 }, () => "x".repeat(50_000))
          yield* storage.write([write({ entries: commands(last - 9, 1, ...letters) })])
          yield* storage.takeSnapshot(last, Stream.make(state))
          const boundary = { index: last, term: 1, membership }
          const snapshot = { ...boundary, size: state.length, checksum: crc32(state) }
          yield* storage.write([write({ snapshot, boundary })])
        }))
      sizes.push(statSync(file).size)
    }
    // Eight snapshots were written in each round. A few may exist at once.
    assert.isAtMost(Math.max(...sizes), 4_000_000)

    // While no node runs, the owner can shrink the file.
    const { snapshot } = yield* open(file)
    change(file, "VACUUM")
    assert.isBelow(statSync(file).size, sizes.at(-1) ?? 0)
    assert.deepStrictEqual((yield* open(file)).snapshot, snapshot)
  }))

/** The number of rows in a table of the database, which a node may have open. */
const rowsOf = (file: string, table: "entries" | "blocks"): number => {
  const database = new DatabaseSync(file, { readOnly: true })
  const found = database.prepare(`SELECT 1 FROM ${table}`).all()
  database.close()
  return found.length
}

/** The storage deletes rows in a thread, so no virtual time passes meanwhile. */
const soon = (sentence: string, holds: () => boolean) => TestClock.withLive(eventually(sentence, holds))

it.effect("a SQLite file loses what snapshots replace, while the node runs", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    yield* live(file, (storage) =>
      Effect.gen(function*() {
        for (const round of [1, 2, 3]) {
          const last = 50 * round
          for (let index = last - 49; index <= last; index++) {
            yield* storage.write([write({ entries: commands(index, 1, "x".repeat(100)) })])
          }
          const bytes = stateOf(1000, round)
          const snapshot = snapshotOf(last, 1, bytes)
          yield* storage.write(chunksOf(snapshot, bytes, 500))
          yield* storage.write([write({ snapshot, boundary: boundaryAt(last, 1) })])

          const isSwept = () => rowsOf(file, "entries") <= 1 && rowsOf(file, "blocks") === 1
          yield* soon(`the rows are gone after ${last} entries`, isSwept)
        }
      }))
  }))

it.effect("a SQLite file loses a snapshot that was taken or has arrived in part when a later one becomes current", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    const bytes = stateOf(600_000, 1)
    yield* live(file, (storage) =>
      Effect.gen(function*() {
        const count = (index: number) => storage.write([write({ snapshot: snapshotOf(index, 1, bytes) })])
        yield* storage.write([write({ entries: commands(1, 1, "one", "two", "three", "four") })])
        yield* storage.takeSnapshot(1, Stream.make(bytes))
        yield* storage.write(chunksOf(snapshotOf(2, 1, bytes), bytes, 300_000))
        yield* count(2)
        yield* soon("the taken one is gone", () => rowsOf(file, "blocks") === 3)

        yield* storage.write(chunksOf(snapshotOf(3, 1, bytes), bytes, 300_000).slice(0, 1))
        yield* storage.takeSnapshot(4, Stream.make(bytes))
        yield* count(4)
        yield* soon("the received one is gone", () => rowsOf(file, "blocks") === 3)
      }))
  }))

it.effect("a SQLite file loses the blocks of a snapshot that failed", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    yield* live(file, (storage) =>
      Effect.gen(function*() {
        const failing = Stream.concat(Stream.make(stateOf(3_000_000, 1)), Stream.fail("interrupted"))
        assert.isTrue(Exit.isFailure(yield* Effect.exit(storage.takeSnapshot(1, failing))))
        yield* soon("the blocks are gone", () => rowsOf(file, "blocks") === 0)
      }))
  }))

it.effect("a SQLite file loses the blocks that a killed process has left when it is opened", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    yield* open(file)
    change(file, "INSERT INTO blocks VALUES (7, 0, zeroblob(1000), 0)")

    yield* live(file, () => soon("the blocks are gone", () => rowsOf(file, "blocks") === 0))
  }))

it.effect("a caller learns that the thread of a database has ended", () =>
  Effect.gen(function*() {
    const thread = new Thread()
    const database = yield* thread.open(yield* newFile, 1)
    // A thread can end between two statements, but not within one. These take several seconds in all.
    const count = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) SELECT count(*) FROM n"
    const statements = Array.from({ length: 10_000 }, () => ({ sql: count, values: [] }))
    const asking = yield* Effect.forkChild(Effect.exit(database.run("read", statements)), { startImmediately: true })
    yield* Effect.promise(() => setTimeout(50))

    yield* thread.end

    assert.include(`${yield* Fiber.join(asking)}`, "its thread has ended")
    assert.include(`${yield* Effect.exit(database.run("read", []))}`, "its thread has ended")
  }))

describe("the options of SqliteStorage", () => {
  it.effect("are refused if they are invalid", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const wrong: ReadonlyArray<SqliteStorage.Options> = [
        { file: "" },
        { file, scanBytes: 4095 },
        { file, scanBytes: 5000.5 },
        { file, scanBytes: 2 ** 30 + 1 }
      ]
      for (const options of wrong) {
        const found = yield* reason(Effect.scoped(Layer.build(SqliteStorage.layer(options))))
        assert.isTrue(found._tag === "Failed" && found.operation === "configure", JSON.stringify(options))
      }
    }))

  it.effect("can come from the configuration, and missing directories are made", () =>
    Effect.gen(function*() {
      const file = join(dirname(yield* newFile), "some", "where", "deep.db")
      const provider = ConfigProvider.layer(ConfigProvider.fromUnknown({ DATABASE: file }))
      yield* Effect.flatMap(Storage, (storage) => storage.open(identity)).pipe(
        Effect.provide(Layer.provide(SqliteStorage.layerConfig({ file: Config.String("DATABASE") }), provider))
      )

      assert.isAbove(statSync(file).size, 0)
    }))
})
