import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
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
import { eventually } from "../../../test/fixtures/eventually.ts"
import { Connection } from "../src/internal/sqlite/connection.ts"
import { Databases, type Statement, Thread } from "../src/internal/sqlite/database.ts"
import { failureOf } from "../src/internal/sqlite/statements.ts"
import { lastDurable, start, waitForLine } from "./HolderProcess.ts"
import { boundaryAt, chunksOf, snapshotOf, stateOf } from "./LongWorkload.ts"
import { assertContents, change, live, newFile, open } from "./sqliteFile.ts"
import { commands, identity, reason, write } from "./workload.ts"

/** Fails the transaction at `position` among those of an operation. */
const faulty = (operation: string, position: number, operations: Array<string>): Layer.Layer<never> => {
  const impossible: Statement = { sql: "SELECT json('{')", values: [] }
  let count = 0
  return Layer.effect(
    Databases,
    Effect.map(Databases, (databases) => ({
      ...databases,
      open: (path, applicationId) =>
        Effect.map(databases.open(path, applicationId), (database) => ({
          ...database,
          run: (name, statements) => {
            operations.push(name)
            const isHit = name === operation && ++count === position
            return database.run(name, isHit ? [...statements, impossible] : statements)
          }
        }))
    }))
  )
}

it.effect("a large snapshot is written to SQLite in batches, and is never fully in memory", () =>
  Effect.gen(function*() {
    const operations: Array<string> = []
    const chunks = Stream.fromIterable(Array.from({ length: 64 }, (_, position) => stateOf(65_536, position)))
    yield* live(
      yield* newFile,
      (storage) => storage.takeSnapshot(0, chunks),
      identity,
      faulty("none", 0, operations)
    )
    assert.isAbove(operations.filter((name) => name === "take a snapshot").length, 3)
  }))

describe("a SQLite database that fails", () => {
  it.effect("a write receives no further writes, and keeps the earlier ones", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const operations: Array<string> = []
      yield* live(
        file,
        (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(1, 1, "one", "two") })])
            const found = yield* reason(storage.write([write({ entries: commands(3, 1, "three") })]))
            assert.isTrue(found._tag === "Failed" && found.operation === "write" && found.path === file)
            const count = operations.length
            const calls: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
              storage.write([write({})]),
              storage.read(1, 2, 1000),
              storage.takeSnapshot(2, Stream.empty)
            ]
            for (const call of calls) assert.strictEqual((yield* reason(call))._tag, "Failed")
            assert.strictEqual(operations.length, count)
          }),
        identity,
        faulty("write", 2, operations)
      )

      assert.strictEqual((yield* open(file)).log.last, 2)
    }))

  it.effect("to store part of a snapshot receives no further writes, because the log is in the same file", () =>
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

  it.effect("because its disk is full keeps all acknowledged writes, and continues once there is space", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      // A file size limit simulates a full disk.
      const child = yield* start("SqliteStorage", file, 100_000, { shell: "ulimit -f 400" })
      const printed = yield* waitForLine(child, "Failed")

      const last = yield* live(file, (storage) => assertContents(storage))
      assert.isAtLeast(last, lastDurable(printed))
      assert.isAbove(lastDurable(printed), 10)
    }))
})

it.effect("SQLite fsyncs each transaction before the storage reports it as durable", () =>
  Effect.gen(function*() {
    const connection = Connection.open(yield* newFile, 1)
    // On macOS, only the last two flush the drive's cache. Other systems ignore them.
    const names = ["synchronous", "journal_mode", "locking_mode", "fullfsync", "checkpoint_fullfsync"]
    const found = connection.run(names.map((name) => ({ sql: `PRAGMA ${name}`, values: [] }))).flat()
    connection.close()

    assert.deepStrictEqual(found.flatMap(Object.values), [2, "wal", "normal", 1, 1])
  }))

it.effect("a SQLite file that fails to open is not left locked", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    writeFileSync(file, "no database".repeat(500))
    const attempt = Effect.sync(() => {
      try {
        Connection.open(file, 1).close()
        return "nothing"
      } catch (cause) {
        return failureOf(file, cause)._tag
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
    // Each round wrote eight snapshots. A few may exist at the same time.
    assert.isAtMost(Math.max(...sizes), 4_000_000)

    // The file can be shrunk while no node is running.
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

/** Waits in real time, because the storage deletes rows in a worker thread. */
const waitUntil = (description: string, holds: () => boolean) =>
  TestClock.withLive(eventually(description, holds, { every: 1 }))

it.effect("a running SQLite storage deletes the rows that snapshots make obsolete", () =>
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
          yield* waitUntil(`the rows are deleted after ${last} entries`, isSwept)
        }
      }))
  }))

it.effect("a SQLite storage deletes a taken or partially received snapshot when a later one becomes current", () =>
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
        yield* waitUntil("the taken snapshot is deleted", () => rowsOf(file, "blocks") === 3)

        yield* storage.write(chunksOf(snapshotOf(3, 1, bytes), bytes, 300_000).slice(0, 1))
        yield* storage.takeSnapshot(4, Stream.make(bytes))
        yield* count(4)
        yield* waitUntil("the received snapshot is deleted", () => rowsOf(file, "blocks") === 3)
      }))
  }))

it.effect("a SQLite storage deletes the blocks of a failed snapshot", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    yield* live(file, (storage) =>
      Effect.gen(function*() {
        const failing = Stream.concat(Stream.make(stateOf(3_000_000, 1)), Stream.fail("interrupted"))
        assert.isTrue(Exit.isFailure(yield* Effect.exit(storage.takeSnapshot(1, failing))))
        yield* waitUntil("the blocks are deleted", () => rowsOf(file, "blocks") === 0)
      }))
  }))

it.effect("a SQLite storage deletes, on open, the blocks that a killed process left behind", () =>
  Effect.gen(function*() {
    const file = yield* newFile
    yield* open(file)
    change(file, "INSERT INTO blocks VALUES (7, 0, zeroblob(1000), 0)")

    yield* live(file, () => waitUntil("the blocks are deleted", () => rowsOf(file, "blocks") === 0))
  }))

it.effect("calls fail when the database's worker thread exits", () =>
  Effect.gen(function*() {
    const thread = new Thread()
    const database = yield* thread.open(yield* newFile, 1)
    // A thread can be terminated between statements, but not during one. These take several seconds in total.
    const count = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000) SELECT count(*) FROM n"
    const statements = Array.from({ length: 10_000 }, () => ({ sql: count, values: [] }))
    const request = yield* Effect.forkChild(Effect.exit(database.run("read", statements)), { startImmediately: true })
    yield* Effect.promise(() => setTimeout(50))

    yield* thread.end

    assert.include(`${yield* Fiber.join(request)}`, "the worker thread exited")
    assert.include(`${yield* Effect.exit(database.run("read", []))}`, "the worker thread exited")
  }))

describe("the options of SqliteStorage", () => {
  it.effect("are rejected if they are invalid", () =>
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

  it.effect("can be read from Config, and missing directories are created", () =>
    Effect.gen(function*() {
      const file = join(dirname(yield* newFile), "some", "where", "deep.db")
      const provider = ConfigProvider.layer(ConfigProvider.fromUnknown({ DATABASE: file }))
      yield* Effect.flatMap(Storage, (storage) => storage.open(identity)).pipe(
        Effect.provide(Layer.provide(SqliteStorage.layerConfig({ file: Config.String("DATABASE") }), provider))
      )

      assert.isAbove(statSync(file).size, 0)
    }))
})
