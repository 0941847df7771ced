/** Tests direct I/O, which bypasses the page cache, from the perspective of other readers. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Failed, StorageError } from "effect-raft/Storage"
import * as fs from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { DirectIo } from "../../../src/internal/disk/directIo.ts"
import { limitWrites, patched } from "../../PatchedSystem.ts"
import { commands, live, open, states, write, writes } from "../../workload.ts"

const failed = (path: string) => (cause: unknown, offset: number) =>
  new StorageError({ reason: new Failed({ operation: "write", path, cause, offset }) })

/** Whether a directory accepts a direct write. It does not use the code under test. */
const supportsDirectIo = (directory: string): boolean => {
  const { O_CREAT, O_DIRECT, O_WRONLY } = fs.constants
  if (O_DIRECT === undefined) return false
  let file: number | undefined
  try {
    file = fs.openSync(join(directory, "probe"), O_CREAT | O_WRONLY | O_DIRECT)
    // A resizable buffer starts at a page boundary.
    fs.writeSync(file, new Uint8Array(new ArrayBuffer(4096, { maxByteLength: 4096 })))
    return true
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EINVAL") return false
    throw error
  } finally {
    if (file !== undefined) fs.closeSync(file)
  }
}

/** Creates a file with these bytes and a direct writer for it. */
const directFile = Effect.fnUntraced(function*(initial: string) {
  const path = join(yield* temporaryDirectory, "log")
  fs.writeFileSync(path, initial)
  const direct = new DirectIo(path, failed(path))
  yield* Effect.addFinalizer(() => Effect.sync(() => direct.close()))
  return { path, direct }
})

/** Batch sizes, each filled with its own letter: within a block, across several blocks, and up to a block boundary. */
const sizes = [1, 100, 3000, 4096, 5, 70_000, 4096 * 3 - 7, 7, 300_000, 12, 12]

const isSupported = Effect.runSync(Effect.scoped(Effect.map(temporaryDirectory, supportsDirectIo)))

describe.runIf(isSupported)("a direct write", () => {
  it.effect("appends to the file and pads it with zeros, on the event loop and in the thread pool", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* directFile("a header")
      let expected = Buffer.from("a header")
      for (const [batchIndex, size] of sizes.entries()) {
        const bytes = Buffer.alloc(size, 65 + batchIndex)
        const buffers = [bytes.subarray(0, size >> 1), bytes.subarray(size >> 1)]
        assert.isTrue(direct.prepare({ buffers, size, needed: size }, expected.length))
        if (batchIndex % 2 === 0) assert.isUndefined(direct.writeNow())
        else yield* direct.write
        expected = Buffer.concat([expected, bytes])

        const seen = fs.readFileSync(path)
        assert.isTrue(seen.subarray(0, expected.length).equals(expected), `after ${size} bytes`)
        assert.isTrue(seen.subarray(expected.length).every((byte) => byte === 0))
        assert.strictEqual(seen.length % 4096, 0)
      }
    }))

  it.effect("is durable when it returns, because the file is opened with O_DSYNC", () =>
    Effect.gen(function*() {
      const { O_DIRECT = 0, O_DSYNC } = fs.constants
      const opened: Array<number> = []
      yield* patched(({ openSync }) => ({
        openSync: (path: string, flags: string | number, mode?: number) => {
          if (typeof flags === "number" && (flags & O_DIRECT) !== 0) opened.push(flags)
          return openSync(path, flags, mode)
        }
      }))
      const { direct } = yield* directFile("a header")
      assert.isTrue(direct.prepare({ buffers: [], size: 0, needed: 0 }, 8))

      assert.deepStrictEqual(opened.map((flags) => flags & O_DSYNC), [O_DSYNC])
    }))

  it.effect("continues after a buffered write", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* directFile("one")
      const add = (text: string, position: number) => {
        const chunk = Buffer.from(text)
        assert.isTrue(direct.prepare({ buffers: [chunk], size: chunk.length, needed: chunk.length }, position))
        assert.isUndefined(direct.writeNow())
      }
      add(", two", 3)
      // This batch is too large for a direct write.
      assert.isFalse(direct.prepare({ buffers: [], size: 2 ** 21, needed: 2 ** 21 }, 8))
      const file = fs.openSync(path, "r+")
      fs.writeSync(file, ", three", 8)
      fs.closeSync(file)
      add(", four", 15)

      assert.strictEqual(fs.readFileSync(path, "latin1").replaceAll("\0", ""), "one, two, three, four")
    }))

  it.effect("continues after a short write, and fails if nothing is written", () =>
    Effect.gen(function*() {
      const { direct, path } = yield* directFile("one")
      let maxBytes = 4096
      yield* limitWrites((size) => Math.min(size, maxBytes))
      const chunk = Buffer.alloc(30_000, "a")
      const prepare = (position: number) => direct.prepare({ buffers: [chunk], size: 30_000, needed: 30_000 }, position)

      assert.isTrue(prepare(3))
      assert.isUndefined(direct.writeNow())
      assert.isTrue(prepare(30_003))
      yield* direct.write
      assert.strictEqual(fs.readFileSync(path, "latin1").replaceAll("\0", ""), `one${"a".repeat(60_000)}`)

      maxBytes = 0
      assert.isTrue(prepare(60_003))
      assert.include(direct.writeNow()?.message ?? "", "the disk is full")
      assert.include((yield* Effect.flip(direct.write)).message, "the disk is full")
    }))

  it("is not attempted if the file is missing or the system lacks support", () => {
    const direct = new DirectIo("/nowhere/log", failed("/nowhere/log"))

    assert.isFalse(direct.prepare({ buffers: [Uint8Array.of(1)], size: 1, needed: 1 }, 0))
    assert.isFalse(direct.prepare({ buffers: [Uint8Array.of(1)], size: 1, needed: 1 }, 0))
  })
})

describe("a log with direct writes", () => {
  /** The simulated disks of the other tests do not support direct I/O. */
  const disk = Layer.empty

  it.effect("has the same contents as with buffered writes, after each write", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      for (const [batchIndex, each] of writes.entries()) {
        yield* live({ directory, disk }, (storage) => storage.write([each]))
        assert.deepStrictEqual(yield* open({ directory }), states[batchIndex + 1])
      }
    }))

  it.effect("is complete in every segment, and reads back what was written", () =>
    Effect.gen(function*() {
      const storageOptions = { directory: yield* temporaryDirectory, disk, segmentBytes: 65_536 }
      const payloads = Array.from(
        { length: 40 },
        (_, batchIndex) => `entry ${batchIndex + 1}.`.padEnd(1000 * (1 + batchIndex % 20), "-")
      )
      const bytesOf = (storage: Parameters<Parameters<typeof live>[1]>[0]) =>
        Effect.map(storage.read(1, payloads.length, 1e9), ({ bytes }) => Buffer.from(bytes))
      const before = yield* live(storageOptions, (storage) =>
        Effect.gen(function*() {
          for (const [batchIndex, text] of payloads.entries()) {
            yield* storage.write([write({ entries: commands(batchIndex + 1, 1, text) })])
          }
          return yield* bytesOf(storage)
        }))

      assert.isAbove(fs.readdirSync(storageOptions.directory).filter((name) => name.endsWith(".wal")).length, 3)
      assert.strictEqual((yield* open(storageOptions)).log.last, payloads.length)
      assert.isTrue((yield* live(storageOptions, bytesOf)).equals(before))
      for (const text of payloads) assert.isTrue(before.includes(text))
    }))

  it.effect.runIf(fs.existsSync("/proc/self/fd"))("closes every descriptor", () =>
    Effect.gen(function*() {
      const storageOptions = { directory: yield* temporaryDirectory, disk, segmentBytes: 65_536 }
      const used = Effect.gen(function*() {
        yield* live(storageOptions, ({ found: { log }, write: store }) =>
          Effect.forEach(
            Array.from({ length: 10 }, (_, batchIndex) => log.last + 1 + batchIndex),
            (index) => store([write({ entries: commands(index, 1, "x".repeat(50_000)) })])
          ))
        return fs.readdirSync("/proc/self/fd").length
      })
      // The first run also opens the process's spare descriptors.
      assert.strictEqual(yield* Effect.andThen(used, used), yield* used)
    }))
})
