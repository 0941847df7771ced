/** Tests file systems and runtimes that behave differently from a local disk on Linux with Node. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { codeOf, failed } from "../../../src/internal/disk/file.ts"
import { retryWhileBusy } from "../../../src/internal/disk/windows.ts"
import { limitWrites, patched, systemError } from "../../PatchedSystem.ts"
import { commands, live, open, reason, write } from "../../workload.ts"

/** The real disk, with no calls replaced. */
const disk = Layer.empty

const entry = (index: number) => write({ entries: commands(index, 1, `entry ${index}`) })

/** Returns the error code with which opening the directory fails. */
const openErrorCode = (directory: string) =>
  Effect.map(
    reason(open({ directory, disk })),
    (found) =>
      found._tag === "Failed" && found.cause instanceof Error && "code" in found.cause ? found.cause.code : found._tag
  )

const isDirectory = (descriptor: number) => fs.fstatSync(descriptor).isDirectory()

type Done = (error?: Error | null) => void

describe("a FileStorage directory", () => {
  it.effect("works if successful calls return undefined", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* patched(({ fsync, rename }) => ({
        rename: (from: string, to: string, done: Done) => rename(from, to, (error) => done(error ?? undefined)),
        fsync: (descriptor: number, done: Done) => fsync(descriptor, (error) => done(error ?? undefined))
      }))

      yield* live({ directory, disk }, (storage) => storage.write([entry(1)]))

      assert.strictEqual((yield* open({ directory, disk })).log.last, 1)
    }))

  /** Makes fsync fail with this code, either for directories or for files. */
  const unsyncable = (code: string, ofDirectories: boolean) =>
    patched(({ fsync }) => ({
      fsync: (descriptor: number, done: Done) =>
        isDirectory(descriptor) === ofDirectories ? done(systemError(code)) : fsync(descriptor, done)
    }))

  it.effect("works if fsync of a directory fails with EINVAL", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* unsyncable("EINVAL", true)

      yield* live({ directory, disk }, (storage) => storage.write([entry(1)]))

      assert.strictEqual((yield* open({ directory, disk })).log.last, 1)
    }))

  it.effect("fails to open if fsync of a directory fails with another code, or fsync of a file with any code", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory

      const codes = [
        yield* Effect.scoped(Effect.andThen(unsyncable("EIO", true), openErrorCode(directory))),
        yield* Effect.scoped(Effect.andThen(unsyncable("EINVAL", false), openErrorCode(directory)))
      ]

      assert.deepStrictEqual(codes, ["EIO", "EINVAL"])
    }))

  it.effect("fails to open if the check for a corruption marker fails", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* patched(() => ({ access: (_: string, done: Done) => done(systemError("EIO")) }))

      assert.strictEqual(yield* openErrorCode(directory), "EIO")
    }))

  it.effect("that cannot be created on a read-only volume fails with that reason", () =>
    Effect.gen(function*() {
      const above = yield* temporaryDirectory
      // With `recursive`, Node reports that the parent directory does not exist.
      yield* patched(() => ({
        mkdir: (_: string, options: unknown, done: Done) =>
          done(systemError(typeof options === "object" ? "ENOENT" : "EROFS"))
      }))

      assert.strictEqual(yield* openErrorCode(join(above, "data")), "EROFS")
    }))

  it.effect.each(["event-loop", "thread-pool"] as const)(
    "works on a system that writes 4 KiB at a time (%s)",
    (syncOn) =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        yield* limitWrites((size) => Math.min(size, 4096))
        const storageOptions = { directory, disk: Layer.empty, syncOn }
        // The third payload is too large for a direct write.
        const payloads = ["a", "b".repeat(20_000), "c".repeat(1_200_000), "d", "e".repeat(5000)]

        yield* live(
          storageOptions,
          (storage) =>
            Effect.forEach(payloads, (text, at) => storage.write([write({ entries: commands(at + 1, 1, text) })]))
        )

        const { bytes } = yield* live(storageOptions, (storage) => storage.read(1, payloads.length, 1e9))
        assert.isTrue(Buffer.from(bytes).equals(Buffer.from(commands(1, 1, ...payloads).bytes)))
      })
  )

  it.effect("creates new files even if the process has run out of file descriptors", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const command = [process.execPath, join(import.meta.dirname, "../../exhausted.ts"), directory]

      const output = execFileSync("sh", ["-c", `ulimit -n 80; exec "$@"`, "sh", ...command])

      assert.strictEqual(`${output}`, "40\n")
      assert.isAbove(fs.readdirSync(directory).filter((name) => name.endsWith(".wal")).length, 4)
    }))

  it.effect("is readable only by its owner", () =>
    Effect.gen(function*() {
      const directory = join(yield* temporaryDirectory, "above", "data")
      const before = process.umask(0)
      yield* Effect.ensuring(
        live({ directory, disk }, (storage) => storage.write([entry(1)])),
        Effect.sync(() => process.umask(before))
      )

      const modeOf = (path: string) => fs.statSync(path).mode & 0o777
      assert.deepStrictEqual([join(directory, ".."), directory].map(modeOf), [0o700, 0o700])
      const files = fs.readdirSync(directory)
      assert.deepStrictEqual(files.map((name) => modeOf(join(directory, name))), files.map(() => 0o600))
    }))
})

describe("on Windows, a rename", () => {
  const busy = (times: number, code: string) => {
    let count = 0
    return Effect.suspend(() =>
      ++count <= times ? Effect.fail(failed("rename", "log", systemError(code))) : Effect.succeed(count)
    )
  }

  it.effect("is retried while another process reads the file", () =>
    Effect.gen(function*() {
      const renaming = yield* Effect.forkChild(retryWhileBusy(busy(5, "EPERM"), true))
      yield* TestClock.adjust("10 seconds")

      assert.strictEqual(yield* Fiber.join(renaming), 6)
    }))

  it.effect("fails immediately for any other reason, and on other systems", () =>
    Effect.gen(function*() {
      const codes = yield* Effect.forEach([
        retryWhileBusy(busy(1, "ENOSPC"), true),
        retryWhileBusy(busy(1, "EPERM"), false)
      ], (each) => Effect.map(Effect.flip(each), codeOf))

      assert.deepStrictEqual(codes, ["ENOSPC", "EPERM"])
    }))
})

describe("a file system that rejects direct writes", () => {
  const disk = Layer.empty

  /** Counts direct writes, and fails those larger than `maxBytes` with this code. */
  const rejectDirectWrites = Effect.fnUntraced(function*(code: string, maxBytes: number) {
    const sizes: Array<number> = []
    yield* limitWrites((size) => {
      sizes.push(size)
      return size > maxBytes ? systemError(code) : size
    })
    return sizes
  })

  for (const syncOn of ["event-loop", "thread-pool"] as const) {
    it.effect(`receives buffered writes after the first rejection (${syncOn})`, () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        const sizes = yield* rejectDirectWrites("EINVAL", 0)

        yield* live({ directory, disk, syncOn }, (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(1, 1, "one") })])
            yield* storage.write([write({ entries: commands(2, 1, "two") })])
          }))

        assert.isAtMost(sizes.length, 1)
        assert.strictEqual((yield* open({ directory })).log.last, 2)
      }))

    it.effect(`for lack of space receives the records without preallocation (${syncOn})`, () =>
      Effect.gen(function*() {
        for (const code of ["ENOSPC", "EDQUOT"]) {
          const directory = yield* temporaryDirectory
          const writing = live({ directory, disk, syncOn }, (storage) =>
            Effect.gen(function*() {
              yield* storage.write([write({ entries: commands(1, 1, "one") })])
              yield* storage.write([write({ entries: commands(2, 1, "two") })])
            }))
          yield* Effect.scoped(Effect.andThen(rejectDirectWrites(code, 4096), writing))

          assert.strictEqual((yield* open({ directory })).log.last, 2)
        }
      }))
  }
})
