import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { failed } from "../../../src/internal/disk/file.ts"
import { boundaryAt, chunksOf, entries, perform, snapshotOf, stateOf, textOf } from "../../LongWorkload.ts"
import { optionsOn } from "../../recoveryChecks.ts"
import { SimulatedDisk } from "../../SimulatedDisk.ts"
import { diskWith, filesWith, live, type Opened, states, write, writes } from "../../workload.ts"

/** A real disk on which the test can block a read until it releases it. */
const gated = Effect.gen(function*() {
  const [started, gate] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
  const state = { isGated: false }
  const disk = filesWith((file) => ({
    sync: Effect.void,
    syncData: Effect.void,
    read: (buffer, position) =>
      Effect.suspend(() => {
        if (!state.isGated) return file.read(buffer, position)
        state.isGated = false
        return Deferred.succeed(started, undefined).pipe(
          Effect.andThen(Deferred.await(gate)),
          Effect.andThen(file.read(buffer, position))
        )
      })
  }))
  /** Runs `writing` while `reading` is in flight, and returns the result of `reading`. */
  const concurrently = Effect.fnUntraced(
    function*<A, E, B, E2>(reading: Effect.Effect<A, E>, writing: Effect.Effect<B, E2>) {
      state.isGated = true
      const fiber = yield* Effect.forkChild(reading)
      yield* Deferred.await(started)
      yield* writing
      yield* Deferred.succeed(gate, undefined)
      return yield* Fiber.join(fiber)
    }
  )
  return { disk, concurrently }
})

const emptyAt = (index: number, term: number) => {
  const boundary = boundaryAt(index, term)
  return write({ boundary, snapshot: { ...boundary, size: 0, checksum: 0 } })
}

describe("a file that is being read", () => {
  it.effect("is removed only afterwards, even if a snapshot covers its entries, as are the segments that are read next", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { disk, concurrently } = yield* gated
      yield* live({ directory, disk, segmentBytes: 4096 }, (storage) =>
        Effect.gen(function*() {
          for (const first of [1, 3, 5, 7]) yield* storage.write([write({ entries: entries(first, 1, 2) })])

          const found = yield* concurrently(storage.read(1, 8, 100_000), storage.write([emptyAt(8, 1)]))

          assert.strictEqual(Entries.last(found), 8)
          const expected = entries(1, 1, 8)
          for (let index = 1; index <= 8; index++) assert.strictEqual(textOf(found, index), textOf(expected, index))
          assert.deepStrictEqual(
            readdirSync(directory).filter((name) => name.endsWith(".wal")),
            ["0000000000000008.wal"]
          )
        }))
    }))

  it.effect("is removed only afterwards, even if another snapshot has replaced it", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const { disk, concurrently } = yield* gated
      const [before, after] = [stateOf(200_000, 1), stateOf(100, 2)]
      const [first, second] = [snapshotOf(1, 1, before), snapshotOf(2, 1, after)]
      yield* live({ directory, disk }, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: entries(1, 1, 3) })])
          yield* perform(storage, { _tag: "Take", index: 1, bytes: before })
          yield* storage.write([write({ snapshot: first })])
          yield* perform(storage, { _tag: "Take", index: 2, bytes: after })

          const found = yield* concurrently(
            storage.readSnapshot(first, 0, 200_000),
            storage.write([write({ snapshot: second })])
          )

          assert.strictEqual(Buffer.compare(found, before), 0)
          const left = readdirSync(directory).filter((name) => name.endsWith(".snapshot"))
          assert.strictEqual(left.length, 1)
          assert.include(left[0] ?? "", "0000000000000002-100-")
        }))
    }))
})

/** A simulated disk on which the test can block an fdatasync until it releases it. */
const heldSync = Effect.gen(function*() {
  const [started, gate] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
  const state = { isHeld: false }
  const disk = new SimulatedDisk()
  const files = filesWith((file) => ({
    syncData: Effect.suspend(() => {
      if (!state.isHeld) return file.syncData
      state.isHeld = false
      return Deferred.succeed(started, undefined).pipe(
        Effect.andThen(Deferred.await(gate)),
        Effect.andThen(file.syncData)
      )
    })
  }))
  return {
    started,
    gate,
    state,
    disk,
    storageOptions: { directory: "simulated", disk: Layer.provideMerge(files, disk.layer) }
  }
})

describe("a new snapshot", () => {
  for (const concurrently of [[1], [2], [1, 2]]) {
    it.effect(`is retained while the record that makes it current is written, even if others are taken at ${concurrently}`, () =>
      Effect.gen(function*() {
        const { started, disk, gate, storageOptions, state } = yield* heldSync
        const [bytes, others] = [stateOf(3000, 1), stateOf(2000, 2)]
        const snapshot = snapshotOf(1, 1, bytes)
        yield* live(storageOptions, (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: entries(1, 1, 3) })])
            yield* perform(storage, { _tag: "Take", index: 1, bytes })
            state.isHeld = true
            const writing = yield* Effect.forkChild(storage.write([write({ snapshot })]))
            yield* Deferred.await(started)
            for (const index of concurrently) {
              yield* perform(storage, { _tag: "Take", index, bytes: index === 1 ? bytes : others })
            }
            // Power may be lost at any time, and the snapshot may or may not be current by then.
            assert.include(disk.names.join(), "0000000000000001-3000-")

            yield* Deferred.succeed(gate, undefined)
            yield* Fiber.join(writing)

            assert.strictEqual(Buffer.compare(yield* storage.readSnapshot(snapshot, 0, 3000), bytes), 0)
            if (!concurrently.includes(2)) return
            const second = snapshotOf(2, 1, others)
            yield* storage.write([write({ snapshot: second })])
            assert.strictEqual(Buffer.compare(yield* storage.readSnapshot(second, 0, 2000), others), 0)
          }))
        yield* live(
          storageOptions,
          ({ found }) => Effect.sync(() => assert.strictEqual(found.snapshot?.index, Math.max(...concurrently)))
        )
        assert.strictEqual(disk.names.filter((name) => name.endsWith(".snapshot")).length, 1)
      }))
  }

  it.effect("is fsynced incrementally while it is written", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      yield* live(
        { directory: "simulated", disk: disk.layer, syncBytes: 200_000 },
        (storage) =>
          Effect.gen(function*() {
            disk.calls.length = 0
            yield* storage.takeSnapshot(0, Stream.range(0, 9).pipe(Stream.map((at) => stateOf(100_000, at))))
          })
      )

      let unsynced = 0
      const parts: Array<number> = []
      for (const call of disk.calls) {
        if (call._tag === "Write") unsynced += call.bytes.length
        if (call._tag !== "Sync") continue
        parts.push(unsynced)
        unsynced = 0
      }
      assert.strictEqual(parts.length, 5)
      for (const part of parts) assert.isAtMost(part, 200_000 + 65_540)
    }))
})

describe("a partially received snapshot", () => {
  it.effect("is removed once the current snapshot reaches its index, and continued if its index is higher", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      const [sent, own] = [stateOf(4000, 1), stateOf(2000, 2)]
      yield* live({ directory: "simulated", disk: disk.layer }, (storage) =>
        Effect.gen(function*() {
          const tempFiles = () => disk.names.filter((name) => name.endsWith(".draft"))
          const count = Effect.fnUntraced(function*(index: number) {
            yield* perform(storage, { _tag: "Take", index, bytes: own })
            yield* storage.write([write({ snapshot: snapshotOf(index, 1, own) })])
          })
          yield* storage.write([
            write({ entries: entries(1, 1, 6) }),
            ...chunksOf(snapshotOf(4, 1, sent), sent, 3000).slice(0, 1)
          ])
          yield* count(3)
          assert.lengthOf(tempFiles(), 1)
          yield* count(5)
          assert.isEmpty(tempFiles())
        }))
    }))
})

describe("obsolete files", () => {
  it.effect("are deleted later if the first attempt failed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      let assertRejected = true
      const disk = diskWith(({ remove }) => ({
        remove: (path) => assertRejected ? Effect.fail(failed("remove", path, new Error("it is in use"))) : remove(path)
      }))
      yield* live({ directory, disk, segmentBytes: 4096 }, (storage) =>
        Effect.gen(function*() {
          for (const first of [1, 3, 5, 7]) yield* storage.write([write({ entries: entries(first, 1, 2) })])
          yield* storage.write([emptyAt(4, 1)])
          assertRejected = false
          yield* storage.write([emptyAt(8, 1)])

          const files = readdirSync(directory).filter((name) => name.endsWith(".wal"))
          assert.deepStrictEqual(files, ["0000000000000010.wal"])
        }))
    }))

  it.effect("are deleted later if an earlier deletion could not be made durable", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      let [isBroken, isRemoving] = [true, false]
      const disk = diskWith(({ remove, syncDirectory }) => ({
        remove: (path) => {
          isRemoving = true
          return remove(path)
        },
        syncDirectory: (path) => {
          const isFailing = isBroken && isRemoving
          isRemoving = false
          return isFailing ? Effect.fail(failed("sync", path, new Error("it is broken"))) : syncDirectory(path)
        }
      }))
      yield* live({ directory, disk, segmentBytes: 4096 }, (storage) =>
        Effect.gen(function*() {
          for (const first of [1, 3, 5, 7]) yield* storage.write([write({ entries: entries(first, 1, 2) })])
          yield* storage.write([emptyAt(4, 1)])
          isBroken = false
          yield* storage.write([emptyAt(8, 1)])

          const files = readdirSync(directory).filter((name) => name.endsWith(".wal"))
          assert.deepStrictEqual(files, ["0000000000000010.wal"])
        }))
    }))

  it.effect("include all taken snapshots except the latest, if no record references them", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* live({ directory }, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: entries(1, 1, 5) })])
          for (const index of [1, 2, 3, 4, 5]) yield* storage.takeSnapshot(index, Stream.succeed(stateOf(100, index)))
        }))

      const files = readdirSync(directory).filter((name) => name.endsWith(".snapshot"))
      assert.deepStrictEqual(files.map((name) => name.slice(0, 16)), ["0000000000000005"])
    }))

  it.effect("are closed when another snapshot replaces one that was read or partially received", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      yield* live(optionsOn("data", disk), (storage) =>
        Effect.gen(function*() {
          const openAfter = Effect.fnUntraced(function*(index: number) {
            const bytes = stateOf(1000, index)
            const snapshot = snapshotOf(index, 1, bytes)
            const [first, ...others] = chunksOf(snapshot, bytes, 400)
            // The sender restarts the transfer.
            yield* storage.write(first === undefined ? [] : [first])
            yield* storage.write(first === undefined ? [] : [first])
            yield* storage.write([...others, write({ snapshot, boundary: boundaryAt(index, 1) })])
            yield* storage.readSnapshot(snapshot, 0, 1000)
            return disk.openFiles
          })
          const before = yield* openAfter(10)

          assert.strictEqual(yield* openAfter(20), before)
          assert.strictEqual(yield* openAfter(30), before)
        }))
    }))

  it.effect("are closed, also if the first write needs a segment of another format version", () =>
    Effect.gen(function*() {
      const disk = new SimulatedDisk()
      yield* live(optionsOn("data", disk), (storage) =>
        Effect.gen(function*() {
          const before = disk.openFiles
          const membership = { ...Membership.make([{ id: "n1", address: "a" }]), format: 1 as const, origin: 7 }
          yield* storage.write([write({ boundary: { index: 0, term: 0, membership } })])

          assert.strictEqual(disk.openFiles, before)
        }))
    }))
})

describe("a long-running node", () => {
  it.effect("needs no more files than a short-running one, on disk or open", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const disk = new SimulatedDisk()
      /** Appends fifty entries, and compacts all but ten with a snapshot that is taken, received, or taken twice. */
      const round = Effect.fnUntraced(function*(storage: Opened, at: number) {
        const index = at * 50
        for (let first = index + 1; first <= index + 50; first += 5) {
          yield* storage.write([write({ entries: entries(first, 1, 5) })])
        }
        const bytes = stateOf(1000, at)
        const snapshot = snapshotOf(index + 40, 1, bytes)
        if (at % 3 === 0) yield* Effect.forEach(chunksOf(snapshot, bytes, 400), (chunk) => storage.write([chunk]))
        if (at % 3 === 2) yield* perform(storage, { _tag: "Take", index: index + 30, bytes: stateOf(10, at) })
        if (at % 3 > 0) yield* perform(storage, { _tag: "Take", index: index + 40, bytes })
        yield* storage.write([write({ snapshot, boundary: boundaryAt(index + 40, 1) })])
      })

      for (let storageOptions = 0; storageOptions < 3; storageOptions++) {
        yield* live(optionsOn(directory, disk), (storage) =>
          Effect.gen(function*() {
            for (let at = storageOptions * 20; at < storageOptions * 20 + 20; at++) {
              yield* round(storage, at)
              // Two segments with the last ten entries, one for each write since, and the snapshot.
              assert.isAtMost(disk.names.length, 8, disk.names.join())
              assert.isAtMost(disk.openFiles, 8)
            }
          }))
        assert.strictEqual(disk.openFiles, 0)
      }
    }))

  it.effect("streams a snapshot of many megabytes chunk by chunk", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const chunkSize = 100_000
      const sizes: Array<number> = []
      const bytes = Stream.mapEffect(Stream.range(0, 99), (at) =>
        Effect.sync(() => {
          sizes.push(statSync(join(directory, "taken.draft")).size)
          return stateOf(chunkSize, at)
        }))

      const taken = yield* live({ directory }, (storage) => storage.takeSnapshot(1, bytes))

      assert.strictEqual(taken.size, 100 * chunkSize)
      // When a chunk is pulled, at most 1 MiB of the earlier ones is unwritten.
      for (const [at, size] of sizes.entries()) assert.isAtLeast(size, at * chunkSize - 2 ** 20)
    }))
})

describe("a snapshot that is about to become current", () => {
  it.effect("is not removed by another one that is taken while its file is being opened", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [isOpened, mayOpen] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
      const disk = diskWith((real) => ({
        open: (path, as) => {
          if (as !== "existing" || !path.endsWith(".snapshot")) return real.open(path, as)
          const waiting = Effect.andThen(Deferred.succeed(isOpened, undefined), Deferred.await(mayOpen))
          return Effect.andThen(waiting, real.open(path, as))
        }
      }))
      const bytes = Buffer.from("the state after the first entry")

      yield* live({ directory, disk }, (storage) =>
        Effect.gen(function*() {
          yield* storage.write(writes.slice(0, 4))
          const { checksum, size } = yield* storage.takeSnapshot(1, Stream.make(bytes))
          const membership = states[4]?.log.boundary.membership ?? Membership.none
          const snapshot = { index: 1, term: 1, membership, size, checksum }
          const writing = yield* Effect.forkChild(storage.write([write({ snapshot })]))
          yield* Deferred.await(isOpened)
          yield* storage.takeSnapshot(2, Stream.make(Buffer.from("another")))
          yield* Deferred.succeed(mayOpen, undefined)
          yield* Fiber.join(writing)

          assert.deepStrictEqual(Buffer.from(yield* storage.readSnapshot(snapshot, 0, size)), bytes)
        }))
    }))
})
