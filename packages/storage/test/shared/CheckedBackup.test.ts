import * as Backup from "@effect-raft/storage/Backup"
import * as CheckedBackup from "@effect-raft/storage/shared/CheckedBackup"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"
import { Disk } from "../../src/internal/disk/disk.ts"
import type { File } from "../../src/internal/disk/file.ts"

const mebibyte = 1024 * 1024
const state = Buffer.alloc(3.5 * mebibyte, "the state of a node")

const receive = Backup.receive({
  cluster: "kv",
  node: "n1",
  snapshot: { index: 1, term: 1, membership: Membership.make([]), size: state.length, checksum: crc32(state) },
  bytes: Stream.make(state)
})

/** Runs `work` on a disk whose files have the methods that `patch` returns. */
const withFiles = <A, E>(work: Effect.Effect<A, E>, patch: (file: File) => Partial<File>) =>
  Effect.flatMap(Disk, (disk) => {
    const open: typeof disk.open = (...args) =>
      Effect.map(disk.open(...args), (file): File => Object.assign(Object.create(file), patch(file)))
    return Effect.provideService(work, Disk, { ...disk, open })
  })

/** A check that reads the state once for each count, and stops after that many chunks. */
const reading = (counts: ReadonlyArray<number>) => <E>(bytes: Stream.Stream<Uint8Array, E>) =>
  Effect.forEach(counts, (count) => Stream.runDrain(Stream.take(bytes, count)))

it.effect("the check gets the state, and the file is read back only once", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "backup")
    let read = 0
    const save = CheckedBackup.save(
      yield* receive,
      file,
      (bytes) => Stream.runFold(bytes, () => 0, (sum, chunk) => crc32(chunk, sum))
    )
    const checksum = yield* withFiles(save, (opened) => ({
      read: (buffer, position) => Effect.tap(opened.read(buffer, position), (count) => Effect.sync(() => read += count))
    }))
    assert.strictEqual(checksum, crc32(state))
    // The header is read with the first mebibyte.
    assert.isAtMost(read, state.length + mebibyte)
    yield* Backup.open(file)
  }))

it.effect.each([[[]], [[1]], [[2, 1]], [[1, 4]], [[4, 4]]])(
  "a byte that was damaged on the way to the disk is found, however much the check reads: %j chunks",
  ([counts = []]) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const intact = yield* receive
      const written = Buffer.concat(yield* Stream.runCollect(intact.bytes))
      for (const fromEnd of [1, 2 * mebibyte, state.length]) {
        const damaged = Buffer.from(written).fill(0, written.length - fromEnd, written.length - fromEnd + 1)
        const save = CheckedBackup.save(
          { ...intact, bytes: Stream.make(damaged) },
          join(directory, "backup"),
          reading(counts)
        )
        assert.deepInclude(yield* Effect.flip(save), { _tag: "BackupError", reason: "Damaged" })
        assert.isEmpty(readdirSync(directory))
      }
      yield* CheckedBackup.save(intact, join(directory, "backup"), reading(counts))
      assert.deepStrictEqual(readdirSync(directory), ["backup"])
    })
)

it.effect("a backup that fails its check never gets its name", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const check = () => Effect.suspend(() => Effect.fail(readdirSync(directory).includes("backup")))
    assert.isFalse(yield* Effect.flip(CheckedBackup.save(yield* receive, join(directory, "backup"), check)))
    assert.isEmpty(readdirSync(directory))
  }))
