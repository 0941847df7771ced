import { FileStorage, RetainedLog } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Logger, Scope, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { crc32 } from "effect-raft/shared/Checksum"
import { linkSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { Disk } from "../../../src/internal/disk/disk.ts"
import { FreeBytes } from "../../../src/internal/disk/diskMonitor.ts"
import { failed } from "../../../src/internal/disk/file.ts"
import { systemError } from "../../PatchedSystem.ts"
import { identity } from "../../workload.ts"

const nothing = { hardState: undefined, truncateAfter: undefined, entries: undefined, boundary: undefined }
const membership = Membership.make([{ id: "n1", address: "n1" }])
const hour = 3_600_000
const stateAt = (index: number) => Buffer.from(`state ${index}`)
const entry = (index: number, term = 1) => ({
  ...nothing,
  entries: Entries.commands(index, term, [Buffer.from(`${index}@${term}`)])
})
const compaction = (index: number, term = 1) => {
  const [boundary, state] = [{ index, term, membership }, stateAt(index)]
  return { ...nothing, boundary, snapshot: { ...boundary, size: state.length, checksum: crc32(state, 0) } }
}

/** The snapshots and the commands of each gapless part. */
const contentsOf = Effect.fnUntraced(function*(directory: string) {
  const retained = yield* RetainedLog.open(directory)
  return yield* Effect.forEach([...retained.earlier ?? [], retained], ({ entries, log, snapshots }) =>
    Stream.concat(
      Stream.flatMap(Stream.fromArray(snapshots), ({ bytes }) => bytes),
      Stream.flatMap(
        entries(log.boundary.index + 1, log.last),
        (batch) => Stream.fromArray(Entries.commandsIn(batch).map(({ payload }) => payload))
      )
    ).pipe(Stream.runCollect, Effect.map((all) => all.map((bytes) => Buffer.from(bytes)).join(", "))))
}, Effect.scoped)

describe.each([
  ["FileStorage", "archive", (directory: string) => FileStorage.make({ directory })],
  ["SqliteStorage", "n.db-archive", (directory: string) => SqliteStorage.make({ file: join(directory, "n.db") })]
])("the archive of a %s", (_, name, make) => {
  const start = Effect.fnUntraced(function*(directory: string, isEnabled = true) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const storage = yield* Scope.provide(make(directory), scope)
    if (isEnabled) storage.archive?.enable({ window: 24 * hour })
    yield* storage.open(identity)
    const take = (index: number) => storage.takeSnapshot(index, Stream.succeed(stateAt(index)))
    const advance = (...indexes: ReadonlyArray<number>) =>
      Effect.forEach(
        indexes,
        (at) => Effect.all([storage.write([entry(at)]), take(at), storage.write([compaction(at)])])
      )
        .pipe(Effect.provide(Logger.layer([])))
    const reach = (index: number) => storage.archive?.startFor(index)?.index
    return { storage, take, advance, reach, stop: Scope.close(scope, Exit.void) }
  })

  it.live("exists only on request, and resumes after a time without it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      for (const index of [1, 2, 3, 4]) {
        const { advance, reach, stop } = yield* start(directory, index % 2 === 0)
        yield* Effect.andThen(advance(index), stop)
        assert.strictEqual(readdirSync(directory).includes(name), index > 1)
        assert.strictEqual(reach(index), index % 2 === 0 ? index - 1 : undefined)
      }
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 1, 2@1", "state 3, state 4, 4@1"])
    }))

  it.live("has the committed entries, even if they became durable after their snapshot", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { storage, take } = yield* start(directory)
      yield* Effect.andThen(storage.write([entry(1), entry(2)]), take(3))
      yield* storage.write([{ ...entry(2, 2), truncateAfter: 1 }, entry(3, 2), compaction(3, 2), entry(4, 2)])
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 3, 1@1, 2@2, 3@2, 4@2"])
    }))

  it.live("keeps the log that a received snapshot replaces, but reports no reach across the gap", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { advance, reach, storage } = yield* start(directory)
      yield* advance(1)
      const chunk = { snapshot: compaction(9).snapshot, offset: 0, bytes: stateAt(9) }
      yield* storage.write([entry(2), { ...nothing, chunk }, { ...compaction(9), truncateAfter: 1 }])
      assert.isUndefined(reach(9))
      yield* advance(10)
      assert.strictEqual(reach(10), 9)
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 1, 1@1, 2@1", "state 9, state 10, 10@1"])
    }))

  it.live("returns exactly the requested entries from files of several records", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { advance, storage } = yield* start(directory)
      const indexes = [1, 2, 3, 4, 5, 6, 7]
      for (const at of indexes.slice(0, 5)) {
        yield* storage.write([{ ...nothing, entries: Entries.commands(at, 1, [Buffer.alloc(100_000, `${at}`)]) }])
      }
      yield* advance(6, 7)
      const { entries } = yield* RetainedLog.open(directory)
      for (const [from, to] of [[1, 7], [1, 1], [2, 3], [4, 5], [7, 7]] as const) {
        const commands = (yield* Stream.runCollect(entries(from, to))).flatMap((batch) => Entries.commandsIn(batch))
        assert.deepStrictEqual(
          commands.map(({ payload }) => Number(String.fromCharCode(payload[0]!))),
          indexes.slice(from - 1, to)
        )
      }
    }))

  it.live("returns an entry once if the live log still has it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { storage, take } = yield* start(directory)
      yield* Effect.andThen(storage.write([entry(1), entry(2)]), take(2))
      yield* storage.write([{ ...compaction(2), boundary: compaction(1).boundary }])
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 2, 1@1, 2@1"])
    }))

  it.live("treats a file with a changed byte as a gap", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* (yield* start(directory)).advance(1, 2, 3)
      const path = join(directory, name, readdirSync(join(directory, name)).find((file) => file.startsWith("1-2-"))!)
      writeFileSync(path, readFileSync(path, "latin1").replace("2@1", "9@1"), "latin1")
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 1, 1@1", "state 2, state 3, 3@1"])
    }))

  it.live("does not join entries that a leader has replaced to the live log", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const first = yield* start(directory)
      yield* Effect.all([first.storage.write([entry(1), entry(2)]), first.take(2), first.stop])
      const { storage, take } = yield* start(directory, false)
      yield* Effect.andThen(storage.write([{ ...entry(2, 2), truncateAfter: 1 }, entry(3, 2)]), take(2))
      yield* storage.write([compaction(2, 2)])
      assert.strictEqual((yield* contentsOf(directory)).at(-1), "state 2, 3@2")
    }))

  it.live("fsyncs a file before its rename, and the directory afterwards", () =>
    Effect.gen(function*() {
      const [directory, real] = [yield* temporaryDirectory, yield* Disk]
      const calls: Array<string> = []
      const record = (call: string, path: string) =>
        Effect.sync(() => path.startsWith(join(directory, name)) && calls.push(call))
      const disk: Disk = {
        ...real,
        open: (path, mode) =>
          Effect.map(real.open(path, mode), (file) => ({
            ...file,
            write: (buffers, position) => Effect.tap(file.write(buffers, position), record("write", path)),
            sync: Effect.tap(file.sync, record("sync", path))
          })),
        rename: (from, to) => Effect.tap(real.rename(from, to), record("rename", to)),
        syncDirectory: (path) => Effect.tap(real.syncDirectory(path), record("syncDirectory", path))
      }
      yield* (yield* Effect.provideService(start(directory), Disk, disk)).advance(1)
      assert.include(calls.join(), "write,sync,rename,syncDirectory")
    }))

  it.live("does not write through a leftover draft that is a link to another file", () =>
    Effect.gen(function*() {
      const [directory, other] = [yield* temporaryDirectory, join(yield* temporaryDirectory, "other")]
      const { advance } = yield* start(directory)
      yield* advance(1)
      writeFileSync(other, "intact")
      linkSync(other, join(directory, name, "copy.draft"))
      yield* advance(2)
      assert.strictEqual(readFileSync(other, "utf8"), "intact")
    }))

  it.live("copies snapshots on a file system without hard links", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const real = yield* Disk
      const link: Disk["link"] = (from, to) =>
        to.endsWith("copy.draft") ? Effect.fail(failed("link", to, systemError("EPERM"))) : real.link(from, to)
      yield* (yield* Effect.provideService(start(directory), Disk, { ...real, link })).advance(1, 2, 3)
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 1, state 2, state 3, 1@1, 2@1, 3@1"])
    }))

  it.live("expires by running time across restarts, whatever the wall clock shows", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      let [running, wall] = [0, 0]
      const clock: Clock.Clock = Object.create(yield* Clock.Clock, {
        monotonicTimeNanosUnsafe: { value: () => BigInt(running * hour) * 1_000_000n },
        currentTimeMillisUnsafe: { value: () => wall += 100 * hour }
      })
      const first = yield* Effect.provideService(start(directory), Clock.Clock, clock)
      yield* first.advance(1, 2, 3)
      running = 23
      yield* Effect.andThen(first.take(3), first.stop)
      running = 500
      const { advance, reach } = yield* Effect.provideService(start(directory), Clock.Clock, clock)
      yield* advance(4)
      assert.strictEqual(reach(4), 0)
      running = 501
      yield* advance(5)
      assert.strictEqual(reach(5), 3)
    }))

  it.live("is deleted before the disk counts as almost full, and resumes when there is room", () => {
    let free = Infinity
    return Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { advance, reach, storage } = yield* start(directory)
      yield* advance(1, 2)
      free = 100 * 1024 * 1024
      const isEmpty = () => readdirSync(join(directory, name)).length === 0
      yield* Effect.raceFirst(storage.watch!(Effect.die), eventually("the archive is empty", isEmpty, { every: 10 }))
      yield* advance(3)
      assert.isTrue(isEmpty())
      free = Infinity
      yield* advance(4)
      assert.strictEqual(reach(4), 3)
    }).pipe(Effect.provideService(FreeBytes, () => Effect.sync(() => free)), Effect.provide(Logger.layer([])))
  })

  it.live("fails no snapshot if it cannot be written", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      writeFileSync(join(directory, name), "")
      yield* (yield* start(directory)).advance(1, 2)
      assert.deepStrictEqual(yield* contentsOf(directory), ["state 2"])
    }))
})
