/** What the archive deletes when space, a quota or the inodes run out. */
import { FileStorage } from "@effect-raft/storage"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Logger, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { crc32 } from "effect-raft/shared/Checksum"
import { existsSync, readdirSync, statSync } from "node:fs"
import { basename, join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { Disk } from "../../../src/internal/disk/disk.ts"
import { FreeBytes } from "../../../src/internal/disk/diskMonitor.ts"
import { failed } from "../../../src/internal/disk/file.ts"
import { systemError } from "../../PatchedSystem.ts"
import { identity } from "../../workload.ts"

const nothing = { hardState: undefined, truncateAfter: undefined, entries: undefined, boundary: undefined }
const membership = Membership.make([{ id: "n1", address: "n1" }])
const state = Buffer.from("state")
const mebibyte = 1024 * 1024
/** The size of an entry, and so of a part of the history. */
const part = 100_000

interface Volume {
  /** The error code for creating a file (0 bytes) or for writing to it. */
  refuses: (path: string, bytes: number) => string | undefined
  /** The free space beyond what the node and its margin need. */
  spare: () => number
}

const diskOf = (real: Disk, volume: Volume): Disk => {
  const check = (path: string, bytes: number) =>
    Effect.suspend(() => {
      const code = volume.refuses(path, bytes)
      return code === undefined ? Effect.void : Effect.fail(failed("write", path, systemError(code)))
    })
  return {
    ...real,
    open: (path, as) =>
      Effect.andThen(as === "empty" ? check(path, 0) : Effect.void, real.open(path, as)).pipe(Effect.map((file) => ({
        ...file,
        onEventLoop: undefined,
        write: (buffers, position) =>
          Effect.andThen(check(path, Buffer.concat(buffers).length), file.write(buffers, position))
      })))
  }
}

/** A storage whose history can start at each of the indexes from 0 to `last - 1`. */
const withHistory = Effect.fnUntraced(function*(last = 4) {
  const directory = yield* temporaryDirectory
  const archive = join(directory, "archive")
  const names = () => existsSync(archive) ? readdirSync(archive) : []
  const bytes = () => names().reduce((sum, name) => sum + statSync(join(archive, name)).size, 0)
  const volume: Volume = { refuses: () => undefined, spare: () => 1e12 }
  let dataBytes = 0
  const free = () => Effect.sync(() => volume.spare() + 128 * mebibyte + dataBytes)
  const storage = yield* FileStorage.make({ directory }).pipe(
    Effect.provideService(Disk, diskOf(yield* Disk, volume)),
    Effect.provideService(FreeBytes, free)
  )
  storage.archive?.enable({ window: 86_400_000 })
  yield* storage.open(identity)
  const append = (index: number, size = part) =>
    storage.write([{ ...nothing, entries: Entries.commands(index, 1, [Buffer.alloc(size)]) }])
  const take = (index: number) => Effect.provide(storage.takeSnapshot(index, Stream.succeed(state)), Logger.layer([]))
  const advance = Effect.fnUntraced(function*(index: number, size = part) {
    const boundary = { index, term: 1, membership }
    const snapshot = { ...boundary, size: state.length, checksum: crc32(state, 0) }
    yield* Effect.all([append(index, size), take(index), storage.write([{ ...nothing, boundary, snapshot }])])
  }, Effect.provide(Logger.layer([])))
  for (let index = 1; index <= last; index++) yield* advance(index)
  dataBytes = storage.size!() - bytes()
  /** The indexes of the archived entries. */
  const entries = () => names().filter((name) => name.endsWith(".entries")).map((name) => +name.split("-")[1]!).sort()
  /** Runs one check of the disk monitor. */
  const clock: Clock.Clock = Object.create(yield* Clock.Clock, { sleep: { value: () => Effect.interrupt } })
  const check = storage.watch!(() => Effect.void).pipe(
    Effect.provideService(Clock.Clock, clock),
    Effect.provide(Logger.layer([])),
    Effect.exit
  )
  const isCopy = (path: string) => path.startsWith(archive)
  return { storage, volume, append, take, advance, entries, names, bytes, isCopy, check }
})

describe.each(["ENOSPC", "EDQUOT", "EIO"])("a copy that fails with %s", (code) => {
  it.live("is repeated, and deletes nothing if it then succeeds", () =>
    Effect.gen(function*() {
      const { advance, entries, isCopy, volume } = yield* withHistory()
      let failures = 1
      volume.refuses = (path) => isCopy(path) && failures-- > 0 ? code : undefined
      yield* advance(5)
      assert.deepStrictEqual(entries(), [1, 2, 3, 4, 5])
    }))

  it.live("deletes at most the oldest part if that does not help", () =>
    Effect.gen(function*() {
      const { advance, entries, isCopy, volume } = yield* withHistory()
      volume.refuses = (path) => isCopy(path) ? code : undefined
      yield* advance(5)
      assert.deepStrictEqual(entries(), code === "EIO" ? [1, 2, 3, 4] : [2, 3, 4])
    }))
})

it.live("a failed copy never deletes the only part", () =>
  Effect.gen(function*() {
    const { advance, entries, isCopy, volume } = yield* withHistory(1)
    volume.refuses = (path) => isCopy(path) ? "ENOSPC" : undefined
    yield* advance(2)
    assert.deepStrictEqual(entries(), [1])
  }))

it.live.each([{ parts: 1, left: [2, 3, 4, 5] }, { parts: 2, left: [3, 4, 5] }])(
  "under a quota, a copy of $parts parts replaces as many of the oldest",
  ({ left, parts }) =>
    Effect.gen(function*() {
      const { advance, bytes, entries, isCopy, volume } = yield* withHistory()
      const quota = bytes() + part / 2
      volume.refuses = (path, more) => isCopy(path) && bytes() + more > quota ? "EDQUOT" : undefined
      yield* advance(5, parts * part)
      assert.deepStrictEqual(entries(), left)
    })
)

it.live("without inodes, each copy replaces the oldest part", () =>
  Effect.gen(function*() {
    const { advance, entries, isCopy, names, volume } = yield* withHistory()
    const inodes = names().length + 1
    volume.refuses = (path, bytes) => isCopy(path) && bytes === 0 && names().length >= inodes ? "ENOSPC" : undefined
    for (const index of [5, 6, 7]) yield* advance(index)
    assert.includeMembers(entries(), [5, 6, 7])
    assert.notInclude(entries(), 1)
  }))

it.live("each snapshot that fails again for lack of space deletes the oldest part", () =>
  Effect.gen(function*() {
    const { append, entries, take, volume } = yield* withHistory()
    yield* append(5)
    volume.refuses = (path) => basename(path) === "taken.draft" ? "EDQUOT" : undefined
    for (const left of [[1, 2, 3, 4], [2, 3, 4], [3, 4], [4], []]) {
      yield* Effect.flip(take(5))
      assert.deepStrictEqual(entries(), left)
    }
  }))

it.live.each([{ isLasting: true, left: [2, 3, 4] }, { isLasting: false, left: [1, 2, 3, 4] }])(
  "a failed log write deletes the oldest part only if the shortage lasts: $isLasting",
  ({ isLasting, left }) =>
    Effect.gen(function*() {
      const { append, entries, volume } = yield* withHistory()
      volume.refuses = (path) => isLasting || path.endsWith(".wal") ? "EDQUOT" : undefined
      yield* Effect.flip(Effect.provide(append(5), Logger.layer([])))
      assert.deepStrictEqual(entries(), left)
    })
)

it.live("an I/O error in a snapshot or in the log deletes nothing", () =>
  Effect.gen(function*() {
    const { append, entries, take, volume } = yield* withHistory()
    yield* append(5)
    volume.refuses = () => "EIO"
    yield* Effect.replicateEffect(Effect.flip(take(5)), 2)
    yield* Effect.flip(Effect.provide(append(6), Logger.layer([])))
    assert.deepStrictEqual(entries(), [1, 2, 3, 4])
  }))

describe("a shortage of free space", () => {
  it.live("makes room for two copies of a snapshot that starts to arrive", () =>
    Effect.gen(function*() {
      const { entries, storage, volume } = yield* withHistory()
      volume.spare = () => part / 2
      const chunk = { snapshot: { index: 9, term: 1, membership, size: part, checksum: 0 }, offset: 0, bytes: state }
      yield* Effect.provide(storage.write([{ ...nothing, chunk }]), Logger.layer([]))
      assert.deepStrictEqual(entries(), [3, 4])
    }))

  it.live("deletes as much as is missing, each time", () =>
    Effect.gen(function*() {
      const { bytes, check, entries, volume } = yield* withHistory()
      let capacity = bytes() - part / 2
      volume.spare = () => capacity - bytes()
      yield* Effect.replicateEffect(check, 5)
      assert.deepStrictEqual(entries(), [2, 3, 4])
      capacity -= 2 * part
      yield* Effect.replicateEffect(check, 5)
      assert.deepStrictEqual(entries(), [4])
    }))

  it.live("is not covered twice while a reader keeps the deleted files open", () =>
    Effect.gen(function*() {
      const { check, entries, volume } = yield* withHistory()
      const checkWith = (spare: number) => {
        volume.spare = () => spare
        return Effect.map(Effect.replicateEffect(check, 5), entries)
      }
      assert.deepStrictEqual(yield* checkWith(-part / 10), [2, 3, 4])
      // The free space wavers around the limit.
      for (const spare of [1000, -part / 10, 1000, -part / 10]) yield* checkWith(spare)
      assert.deepStrictEqual(entries(), [2, 3, 4])
      assert.deepStrictEqual(yield* checkWith(-1.5 * part), [3, 4])
      // The reader closes the files, and their space is used up again.
      assert.deepStrictEqual(yield* checkWith(0.6 * part), [3, 4])
      assert.deepStrictEqual(yield* checkWith(-part / 10), [4])
    }))

  it.live("deletes everything once the disk is really full", () =>
    Effect.gen(function*() {
      const { check, names, volume } = yield* withHistory()
      volume.spare = () => -1
      yield* check
      volume.spare = () => -128 * mebibyte
      yield* check
      assert.isEmpty(names())
    }))
})
