/** Tests direct writes, which bypass the page cache, as other readers see them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Failed, StorageError } from "effect-raft/Storage"
import * as fs from "node:fs"
import { join } from "node:path"
import { DirectIo } from "../src/internal/disk/directIo.ts"
import { limitWrites, patched } from "./PatchedSystem.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"
import { commands, live, open, states, write, writes } from "./workload.ts"

const failed = (path: string) => (cause: unknown, offset: number) =>
  new StorageError({ reason: new Failed({ operation: "write", path, cause, offset }) })

/** A file with these bytes and a way to append to it directly, or undefined if the system has none. */
const begun = Effect.fnUntraced(function*(beginning: string) {
  const path = join(yield* temporaryDirectory, "log")
  fs.writeFileSync(path, beginning)
  const direct = new DirectIo(path, failed(path))
  yield* Effect.addFinalizer(() => Effect.sync(() => direct.close()))
  const isOffered = direct.prepare({ pieces: [], size: 0, needed: 0 }, beginning.length)
  return { path, direct: isOffered ? direct : undefined }
})

/** Batches of many sizes, each of its own letter: within a block, across several, and up to the end of one. */
const sizes = [1, 100, 3000, 4096, 5, 70_000, 4096 * 3 - 7, 7, 300_000, 12, 12]

describe("a direct write", () => {
  it.effect("appends to the file, on the event loop and on the thread pool, and leaves zeros behind", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* begun("a header")
      if (direct === undefined) return
      let expected = Buffer.from("a header")
      for (const [place, size] of sizes.entries()) {
        const bytes = Buffer.alloc(size, 65 + place)
        const pieces = [bytes.subarray(0, size >> 1), bytes.subarray(size >> 1)]
        assert.isTrue(direct.prepare({ pieces, size, needed: size }, expected.length))
        if (place % 2 === 0) assert.isUndefined(direct.writeNow())
        else yield* direct.write
        expected = Buffer.concat([expected, bytes])

        const seen = fs.readFileSync(path)
        assert.isTrue(seen.subarray(0, expected.length).equals(expected), `after ${size} bytes`)
        assert.isTrue(seen.subarray(expected.length).every((byte) => byte === 0))
        assert.strictEqual(seen.length % 4096, 0)
      }
    }))

  it.effect("is durable when it returns, because the file is open for that", () =>
    Effect.gen(function*() {
      const { O_DIRECT = 0, O_DSYNC } = fs.constants
      const opened: Array<number> = []
      yield* patched(({ openSync }) => ({
        openSync: (path: string, flags: string | number, mode?: number) => {
          if (typeof flags === "number" && (flags & O_DIRECT) !== 0) opened.push(flags)
          return openSync(path, flags, mode)
        }
      }))
      const { direct } = yield* begun("a header")
      if (direct === undefined) return

      assert.deepStrictEqual(opened.map((flags) => flags & O_DSYNC), [O_DSYNC])
    }))

  it.effect("continues after a normal write", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* begun("one")
      if (direct === undefined) return
      const add = (text: string, position: number) => {
        const piece = Buffer.from(text)
        assert.isTrue(direct.prepare({ pieces: [piece], size: piece.length, needed: piece.length }, position))
        assert.isUndefined(direct.writeNow())
      }
      add(", two", 3)
      // This batch is too large for a direct write.
      assert.isFalse(direct.prepare({ pieces: [], size: 2 ** 21, needed: 2 ** 21 }, 8))
      const file = fs.openSync(path, "r+")
      fs.writeSync(file, ", three", 8)
      fs.closeSync(file)
      add(", four", 15)

      assert.strictEqual(fs.readFileSync(path, "latin1").replaceAll("\0", ""), "one, two, three, four")
    }))

  it.effect("continues after a partial write, and fails if nothing is written", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* begun("one")
      if (direct === undefined) return
      let most = 4096
      yield* limitWrites((size) => Math.min(size, most))
      const piece = Buffer.alloc(30_000, "a")
      const prepare = (position: number) => direct.prepare({ pieces: [piece], size: 30_000, needed: 30_000 }, position)

      assert.isTrue(prepare(3))
      assert.isUndefined(direct.writeNow())
      assert.isTrue(prepare(30_003))
      yield* direct.write
      assert.strictEqual(fs.readFileSync(path, "latin1").replaceAll("\0", ""), `one${"a".repeat(60_000)}`)

      most = 0
      assert.isTrue(prepare(60_003))
      assert.include(direct.writeNow()?.message ?? "", "the disk is full")
      assert.include((yield* Effect.flip(direct.write)).message, "the disk is full")
    }))

  it("is not attempted without such a file or such a system", () => {
    const direct = new DirectIo("/nowhere/log", failed("/nowhere/log"))

    assert.isFalse(direct.prepare({ pieces: [Uint8Array.of(1)], size: 1, needed: 1 }, 0))
    assert.isFalse(direct.prepare({ pieces: [Uint8Array.of(1)], size: 1, needed: 1 }, 0))
  })
})

describe("a log with direct writes", () => {
  /** The simulated disks of the other tests have no direct writes. */
  const disk = Layer.empty

  it.effect("has the same contents as without them, after each write", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      for (const [place, each] of writes.entries()) {
        yield* live({ directory, disk }, (storage) => storage.write([each]))
        assert.deepStrictEqual(yield* open({ directory }), states[place + 1])
      }
    }))

  it.effect("is complete in all of its files, and reads back what was written", () =>
    Effect.gen(function*() {
      const life = { directory: yield* temporaryDirectory, disk, segmentBytes: 65_536 }
      const texts = Array.from({ length: 40 }, (_, place) => `entry ${place + 1}.`.padEnd(1000 * (1 + place % 20), "-"))
      const bytesOf = (storage: Parameters<Parameters<typeof live>[1]>[0]) =>
        Effect.map(storage.read(1, texts.length, 1e9), ({ bytes }) => Buffer.from(bytes))
      const before = yield* live(life, (storage) =>
        Effect.gen(function*() {
          for (const [place, text] of texts.entries()) {
            yield* storage.write([write({ entries: commands(place + 1, 1, text) })])
          }
          return yield* bytesOf(storage)
        }))

      assert.isAbove(fs.readdirSync(life.directory).filter((name) => name.endsWith(".wal")).length, 3)
      assert.strictEqual((yield* open(life)).log.last, texts.length)
      assert.isTrue((yield* live(life, bytesOf)).equals(before))
      for (const text of texts) assert.isTrue(before.includes(text))
    }))

  it.effect("closes every descriptor", () =>
    Effect.gen(function*() {
      if (!fs.existsSync("/proc/self/fd")) return
      const life = { directory: yield* temporaryDirectory, disk, segmentBytes: 65_536 }
      const used = Effect.gen(function*() {
        yield* live(life, ({ found: { log }, write: store }) =>
          Effect.forEach(
            Array.from({ length: 10 }, (_, place) => log.last + 1 + place),
            (index) => store([write({ entries: commands(index, 1, "x".repeat(50_000)) })])
          ))
        return fs.readdirSync("/proc/self/fd").length
      })
      // The first time also opens the spare descriptors of the process.
      assert.strictEqual(yield* Effect.andThen(used, used), yield* used)
    }))
})
