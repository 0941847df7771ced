import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Queue } from "effect"
import { copyFileSync, readdirSync, readFileSync, statSync, symlinkSync, truncateSync, writeFileSync } from "node:fs"
import { basename, dirname, join } from "node:path"
import { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import { kill, lastDurable, start, waitForLine } from "./HolderProcess.ts"
import { idleThreads } from "./IdleThreads.ts"
import { assertContents, copy, journalOf, live, newFile, open } from "./sqliteFile.ts"
import { reason } from "./workload.ts"

describe("a SQLite file that another process has open", () => {
  it.effect("is locked through every path to it, until that process is killed", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const child = yield* start("SqliteStorage", file, 0)
      yield* waitForLine(child, "open")
      symlinkSync(file, `${file}-link`)

      for (const path of [file, join(dirname(file), ".", "node.db"), `${file}-link`]) {
        assert.strictEqual((yield* reason(open(path)))._tag, "Locked")
      }
      yield* kill(child)

      assert.strictEqual((yield* open(file)).log.last, 0)
      assert.deepStrictEqual(readdirSync(dirname(file)).sort(), ["node.db", "node.db-link", "node.db-lock"])
    }))

  it.effect("is locked through a symbolic link, even if the link existed before the file", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      symlinkSync(basename(file), `${file}-link`)
      const child = yield* start("SqliteStorage", `${file}-link`, 0)
      yield* waitForLine(child, "open")

      assert.strictEqual((yield* reason(open(file)))._tag, "Locked")
    }))

  it.effect("is readable only by its owner, as are its auxiliary files", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const child = yield* start("SqliteStorage", file, 20, { shell: "umask 0" })
      yield* waitForLine(child, "20")

      const names = readdirSync(dirname(file))
      assert.strictEqual(names.length, 4)
      assert.deepStrictEqual(
        names.map((name) => statSync(join(dirname(file), name)).mode & 0o777),
        names.map(() => 0o600)
      )
    }))

  it.effect("is locked against another process while this one has it open", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      yield* live(file, () => Effect.flatMap(start("SqliteStorage", file, 0), (child) => waitForLine(child, "Locked")))

      yield* waitForLine(yield* start("SqliteStorage", file, 0), "open")
    }))

  it.effect("is opened by only one of many concurrent openers", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      const rejected = yield* Queue.unbounded<string>()
      const attempt = Effect.flatMap(reason(live(file, () => Effect.never)), ({ _tag }) => Queue.offer(rejected, _tag))
      const fibers = yield* Effect.forEach(Array.from({ length: 5 }), () => Effect.forkChild(attempt))

      assert.deepStrictEqual(yield* Queue.takeN(rejected, 4), ["Locked", "Locked", "Locked", "Locked"])
      yield* Effect.forEach(fibers, Fiber.interrupt)
      assert.strictEqual((yield* open(file)).log.last, 0)
    }))
})

/** The file of a process that was started for this many writes and killed once twenty were durable. */
const leftBehind = Effect.fnUntraced(function*(writes: number) {
  const file = yield* newFile
  const child = yield* start("SqliteStorage", file, writes)
  yield* waitForLine(child, "20")
  yield* kill(child)
  return file
})

/** The number of writes after which each process is killed. SQLite checkpoints its WAL after a few hundred. */
const killPoints = (): ReadonlyArray<number> => {
  const random = new SeededRandom(Seeds.first)
  return Seeds.isGiven ? Array.from({ length: 6 }, () => random.pick([1, 7, 40, 300, 600])) : [1, 40, 600]
}

describe("a process that is killed while it writes to SQLite", () => {
  it.effect("leaves a WAL that the next start checkpoints into the database", () =>
    Effect.gen(function*() {
      const file = yield* leftBehind(20)

      const last = yield* live(file, ({ loaded }) =>
        Effect.sync(() => {
          copyFileSync(file, `${file}-copy`)
          return loaded.log.last
        }))

      assert.strictEqual(last, 20)
      assert.strictEqual((yield* open(`${file}-copy`)).log.last, 20)
    }))

  it.effect("leaves all acknowledged writes, and nothing that it did not write", () =>
    Effect.gen(function*() {
      const file = yield* newFile
      let durable = 0
      for (const more of killPoints()) {
        const child = yield* start("SqliteStorage", file, 100_000)
        const printed = yield* waitForLine(child, `${durable + more}`)
        yield* kill(child)

        durable = yield* live(file, (storage) => assertContents(storage))
        assert.isAtLeast(durable, lastDurable(printed))
      }
    }))

  it.effect("leaves a WAL that recovers a prefix of the writes, wherever it is truncated", () =>
    Effect.gen(function*() {
      const file = yield* leftBehind(100_000)
      const journal = readFileSync(journalOf(file))
      const whole = `${file}-whole`
      copy(file, whole)

      const found: Array<number> = []
      const step = Math.ceil(journal.length / 20)
      for (let size = 0; size < journal.length + step; size += step) {
        copy(whole, file)
        truncateSync(journalOf(file), Math.min(size, journal.length))
        // The first transaction creates the tables.
        found.push(yield* live(file, (storage) => assertContents(storage)))
      }

      assert.deepStrictEqual(found, [...found].sort((left, right) => left - right))
      assert.isAtLeast(found.at(-1) ?? 0, 20)
    }).pipe(Effect.provide(idleThreads)))

  it.effect("leaves a WAL in which corruption is rejected without any change, and a torn write is accepted", () =>
    Effect.gen(function*() {
      const file = yield* leftBehind(20)
      const journal = readFileSync(journalOf(file))
      const [early, last] = [journal.indexOf("entry 3"), journal.lastIndexOf("entry ")]

      journal[early] = 0
      writeFileSync(journalOf(file), journal)
      const rejected = yield* reason(open(file))
      assert.isTrue(rejected._tag === "Corrupt" && rejected.path === journalOf(file))
      assert.isTrue(rejected._tag === "Corrupt" && rejected.offset <= early && rejected.offset + 4120 > early)
      assert.isTrue(readFileSync(journalOf(file)).equals(journal))

      // A crash can tear a WAL in this way.
      journal[early] = "e".charCodeAt(0)
      journal[last] = 0
      writeFileSync(journalOf(file), journal)
      assert.strictEqual(yield* live(file, (storage) => assertContents(storage)), 19)
    }))
})
