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
import { isLocked } from "../src/internal/disk/lockFile.ts"
import { hear, kill, lastSaid, start } from "./HolderProcess.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"
import { live, open, reason } from "./workload.ts"

const disk = Layer.empty

describe("a directory that another process has open", () => {
  it.effect("is locked, by whatever path it is reached, until that process is killed", () =>
    Effect.gen(function*() {
      const above = yield* temporaryDirectory
      const directory = join(above, "data")
      mkdirSync(directory)
      symlinkSync(directory, join(above, "link"))
      // This process has had it open before, which does not matter any more.
      yield* open({ directory, disk })
      const child = yield* start("FileStorage", directory, 0)
      yield* hear(child, "open")

      for (const path of [directory, join(above, "link"), join(above, "link", "..", "data", ".")]) {
        const found = yield* reason(open({ directory: path, disk }))
        assert.isTrue(found._tag === "Locked" && found.isOwn === undefined)
      }
      yield* kill(child)

      assert.deepStrictEqual(readdirSync(directory).sort(), ["0000000000000001.wal", "lock"])
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
    }))

  it.effect("is not kept open by a process that is refused, or that only asks whether it is locked", () =>
    Effect.gen(function*() {
      const descriptors = "/proc/self/fd"
      if (!existsSync(descriptors)) return
      const directory = realpathSync(yield* temporaryDirectory)
      const child = yield* start("FileStorage", directory, 0)
      yield* hear(child, "open")

      assert.isTrue(isLocked(join(directory, "lock")))
      assert.strictEqual((yield* reason(open({ directory, disk })))._tag, "Locked")

      const links = readdirSync(descriptors).map((name) => join(descriptors, name))
      const opened = links.filter((link) => lstatSync(link, { throwIfNoEntry: false }) !== undefined).map((link) =>
        readlinkSync(link)
      )
      assert.notInclude(opened, join(directory, "lock"))
    }))

  it.effect("is refused to another process while this one has it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live(
        { directory, disk },
        () => Effect.flatMap(start("FileStorage", directory, 0), (child) => hear(child, "Locked"))
      )

      const child = yield* start("FileStorage", directory, 0)
      yield* hear(child, "open")
    }))

  it.effect("stays refused to another process after this one has tried to open it twice", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live({ directory, disk }, () =>
        Effect.gen(function*() {
          assert.strictEqual((yield* reason(live({ directory, disk }, () => Effect.void)))._tag, "Locked")
          yield* hear(yield* start("FileStorage", directory, 0), "Locked")
        }))
    }))

  it.effect("holds everything that it had said is durable, wherever it was killed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      let durable = 0
      for (const more of [1, 7, 40]) {
        const child = yield* start("FileStorage", directory, 100_000)
        const heard = yield* hear(child, `${durable + more}`)
        yield* kill(child)

        durable = yield* live({ directory, disk }, (storage) =>
          Effect.gen(function*() {
            const { last } = storage.found.log
            assert.isAtLeast(last, lastSaid(heard))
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
    "%s says that it is this process",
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
  it.effect("goes to exactly one of many that open it at once", () =>
    Effect.gen(function*() {
      const directory = join(yield* temporaryDirectory, "some", "where", "deep")
      const refused = yield* Queue.unbounded<string>()
      const attempt = Effect.flatMap(
        reason(live({ directory, disk }, () => Effect.never)),
        ({ _tag }) => Queue.offer(refused, _tag)
      )
      const fibers = yield* Effect.forEach(Array.from({ length: 8 }), () => Effect.forkChild(attempt))

      assert.deepStrictEqual(yield* Queue.takeN(refused, 7), Array.from({ length: 7 }, () => "Locked"))
      yield* Effect.forEach(fibers, Fiber.interrupt)
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
    }))

  it.effect("is not held by a storage that could not open it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live({ directory, disk }, () => Effect.void)
      const other = live({ directory, disk }, () => Effect.void, { cluster: "other", node: "n1", incarnation: 1 })

      const found = yield* reason(other)
      assert.isTrue(found._tag === "Foreign" && found.offset === 20)
      // A program may try another storage before it ends.
      const storage = Context.get(yield* Layer.build(FileStorage.layer({ directory })), Storage)
      yield* Effect.flip(storage.open({ cluster: "other", node: "n1", incarnation: 1 }))
      assert.strictEqual((yield* open({ directory, disk })).log.last, 0)
      assert.deepStrictEqual(readdirSync(directory).sort(), ["0000000000000001.wal", "lock"])
    }))

  it.effect("whose lock is something else is refused, with the reason", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      writeFileSync(join(directory, "lock"), "no database".repeat(500))

      const found = yield* reason(open({ directory, disk }))

      assert.isTrue(found._tag === "Failed" && found.operation === "lock" && found.path === join(directory, "lock"))
    }))

  it.effect("whose lock another user owns is refused, with that user", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* open({ directory, disk })
      const owner = process.getuid?.() ?? 0
      chmodSync(directory, 0o777)
      chmodSync(join(directory, "lock"), 0o444)

      // Nothing is forbidden to the user 0.
      const child = yield* start("FileStorage", directory, 0, { uid: owner === 0 ? 65_534 : undefined })
      const lines = yield* hear(child, "Failed")

      const whose = `the file belongs to user ${owner}`
      assert.strictEqual(lines.some((line) => line.includes("EACCES") && line.includes(whose)), owner === 0)
    }))

  it.effect("that cannot be made is refused, with the reason", () =>
    Effect.gen(function*() {
      const above = yield* temporaryDirectory
      writeFileSync(join(above, "file"), "")

      const found = yield* reason(open({ directory: join(above, "file", "data"), disk }))

      assert.isTrue(found._tag === "Failed" && found.operation === "mkdir")
    }))
})
