import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Queue } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { isLocked } from "../../../src/internal/disk/lockFile.ts"
import { kill, lastDurable, start, waitForLine } from "../../HolderProcess.ts"
import { live, open, reason } from "../../workload.ts"

const disk = Layer.empty

describe("a directory that another process has open", () => {
  it.effect("is locked through every path to it, until that process is killed", () =>
    Effect.gen(function*() {
      const above = yield* temporaryDirectory
      const directory = join(above, "data")
      mkdirSync(directory)
      symlinkSync(directory, join(above, "link"))
      // An earlier open by this process has no effect.
      yield* open({ directory, disk })
      const child = yield* start("FileStorage", directory, 0)
      yield* waitForLine(child, "open")

      for (const path of [directory, join(above, "link"), join(above, "link", "..", "data", ".")]) {
        const found = yield* reason(open({ directory: path, disk }))
        assert.isTrue(found._tag === "Locked" && found.isOwn === undefined)
      }
      yield* kill(child)

      assert.deepStrictEqual(readdirSync(directory).sort(), ["0000000000000001.wal", "lock"])
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
    }))

  it.effect.runIf(existsSync("/proc/self/fd"))(
    "is not left open by a process that fails to lock it, or only checks the lock",
    () =>
      Effect.gen(function*() {
        const descriptors = "/proc/self/fd"
        const directory = realpathSync(yield* temporaryDirectory)
        const child = yield* start("FileStorage", directory, 0)
        yield* waitForLine(child, "open")

        assert.isTrue(isLocked(join(directory, "lock")))
        assert.strictEqual((yield* reason(open({ directory, disk })))._tag, "Locked")

        const links = readdirSync(descriptors).map((name) => join(descriptors, name))
        const opened = links.filter((link) => lstatSync(link, { throwIfNoEntry: false }) !== undefined).map((link) =>
          readlinkSync(link)
        )
        assert.notInclude(opened, join(directory, "lock"))
      })
  )

  it.effect("is locked against another process while this one has it open", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live(
        { directory, disk },
        () => Effect.flatMap(start("FileStorage", directory, 0), (child) => waitForLine(child, "Locked"))
      )

      const child = yield* start("FileStorage", directory, 0)
      yield* waitForLine(child, "open")
    }))

  it.effect("stays locked against another process after this one tries to open it twice", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live({ directory, disk }, () =>
        Effect.gen(function*() {
          assert.strictEqual((yield* reason(live({ directory, disk }, () => Effect.void)))._tag, "Locked")
          yield* waitForLine(yield* start("FileStorage", directory, 0), "Locked")
        }))
    }))

  it.effect("contains every acknowledged write, whenever the process is killed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      let durable = 0
      for (const more of [1, 7, 40]) {
        const child = yield* start("FileStorage", directory, 100_000)
        const printed = yield* waitForLine(child, `${durable + more}`)
        yield* kill(child)

        durable = yield* live({ directory, disk }, (storage) =>
          Effect.gen(function*() {
            const { last } = storage.found.log
            assert.isAtLeast(last, lastDurable(printed))
            const entries = yield* storage.read(1, last, 100_000_000)
            for (let index = 1; index <= last; index++) {
              assert.strictEqual(`${Buffer.from(Entries.payloadAt(entries, index))}`, `entry ${index}`)
            }
            return last
          }))
      }
    }))
})

describe("a storage that another node of this process has open", () => {
  it.effect.each(["FileStorage", "SqliteStorage"] as const)(
    "%s reports that this process holds the lock",
    (kind) =>
      Effect.gen(function*() {
        const above = yield* temporaryDirectory
        symlinkSync(above, join(above, "link"))
        symlinkSync(join(above, "data"), join(above, "other name"))
        const openAt = (path: string) => {
          const layer = kind === "FileStorage"
            ? FileStorage.layer({ directory: path })
            : SqliteStorage.layer({ file: path })
          return Effect.flatMap(
            Layer.build(Layer.fresh(layer)),
            (services) => Context.get(services, Storage).open({ cluster: "test", node: "n1", incarnation: 7 })
          )
        }
        yield* Effect.scoped(Effect.gen(function*() {
          yield* openAt(join(above, "data"))

          for (const path of [join(above, "link", "data"), join(above, "other name")]) {
            const { message } = yield* Effect.flip(openAt(path))
            assert.include(message, "is in use: this process already has it open")
          }
        }))
      })
  )
})

describe("a directory", () => {
  it.effect("is locked by exactly one of many concurrent openers", () =>
    Effect.gen(function*() {
      const directory = join(yield* temporaryDirectory, "some", "where", "deep")
      const rejected = yield* Queue.unbounded<string>()
      const attempt = Effect.flatMap(
        reason(live({ directory, disk }, () => Effect.never)),
        ({ _tag }) => Queue.offer(rejected, _tag)
      )
      const fibers = yield* Effect.forEach(Array.from({ length: 8 }), () => Effect.forkChild(attempt))

      assert.deepStrictEqual(yield* Queue.takeN(rejected, 7), Array.from({ length: 7 }, () => "Locked"))
      yield* Effect.forEach(fibers, Fiber.interrupt)
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
    }))

  it.effect("is not left locked by a storage that failed to open it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live({ directory, disk }, () => Effect.void)
      const other = live({ directory, disk }, () => Effect.void, { cluster: "other", node: "n1", incarnation: 1 })

      const found = yield* reason(other)
      assert.isTrue(found._tag === "Foreign" && found.offset === 20)
      // An application may try another storage before it exits.
      const storage = Context.get(yield* Layer.build(FileStorage.layer({ directory })), Storage)
      yield* Effect.flip(storage.open({ cluster: "other", node: "n1", incarnation: 1 }))
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
      assert.deepStrictEqual(readdirSync(directory).sort(), ["0000000000000001.wal", "lock"])
    }))

  it.effect("whose lock file is not a database fails to open, with the reason", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      writeFileSync(join(directory, "lock"), "no database".repeat(500))

      const found = yield* reason(open({ directory, disk }))

      assert.isTrue(found._tag === "Failed" && found.operation === "lock" && found.path === join(directory, "lock"))
    }))

  it.effect("whose lock file another user owns fails to open, naming that user", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* open({ directory, disk })
      const owner = process.getuid?.() ?? 0
      chmodSync(directory, 0o777)
      chmodSync(join(directory, "lock"), 0o444)

      // Root bypasses permission checks.
      const child = yield* start("FileStorage", directory, 0, { uid: owner === 0 ? 65_534 : undefined })
      const lines = yield* waitForLine(child, "Failed")

      const ownership = `the file belongs to user ${owner}`
      assert.strictEqual(lines.some((line) => line.includes("EACCES") && line.includes(ownership)), owner === 0)
    }))

  it.effect("that cannot be created fails to open, with the reason", () =>
    Effect.gen(function*() {
      const above = yield* temporaryDirectory
      writeFileSync(join(above, "file"), "")

      const found = yield* reason(open({ directory: join(above, "file", "data"), disk }))

      assert.isTrue(found._tag === "Failed" && found.operation === "mkdir")
    }))
})
