import * as StorageTest from "@effect-raft/testing/StorageTest"
import { assert, describe, it } from "@effect/vitest"
import { Context, Deferred, Effect, Fiber, Layer, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { crc32 } from "effect-raft/shared/Checksum"
import { Storage } from "effect-raft/Storage"

StorageTest.suite("MemoryStorage", Effect.sync(() => MemoryStorage.layerDisk(MemoryStorage.makeDisk())))

StorageTest.suite(
  "MemoryStorage on a slow disk",
  Effect.sync(() => MemoryStorage.layerDisk(MemoryStorage.makeDisk(), { latency: Effect.yieldNow }))
)

StorageTest.damageSuite(
  "MemoryStorage",
  Effect.sync(() => {
    const disk = MemoryStorage.makeDisk()
    return {
      layer: MemoryStorage.layerDisk(disk),
      damage: (index: number) => Effect.sync(() => MemoryStorage.damage(disk, index))
    }
  })
)

const identity = { cluster: "test", node: "n1", incarnation: 1 }

const entry = (index: number) => ({
  hardState: { term: index, votedFor: undefined },
  truncateAfter: undefined,
  entries: Entries.noop(index, index),
  boundary: undefined
})

describe("an in-memory disk", () => {
  for (const done of [0, 1, 2, 3]) {
    it.effect(`keeps the ${done} writes that completed before the node crashed, and no later ones`, () =>
      Effect.gen(function*() {
        const disk = MemoryStorage.makeDisk()
        const stuck = yield* Deferred.make<void>()
        let before = 0
        const latency = Effect.suspend(() =>
          before++ < done ? Effect.void : Effect.andThen(Deferred.succeed(stuck, undefined), Effect.never)
        )

        yield* Effect.scoped(Effect.gen(function*() {
          const storage = yield* MemoryStorage.make(disk, { latency })
          yield* storage.open(identity)
          const writing = yield* Effect.forkChild(storage.write([entry(1), entry(2), entry(3), entry(4)]))
          yield* Deferred.await(stuck)
          yield* Fiber.interrupt(writing)
        }))

        assert.strictEqual(disk.recovered.log.last, done)
        assert.strictEqual(disk.recovered.hardState.term, done)
        assert.strictEqual(disk.slabs.length, done)
        assert.isFalse(disk.isOpen)
      }))
  }

  it.effect("frees the payloads of compacted entries", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const storage = yield* MemoryStorage.make(disk)
      yield* storage.open(identity)

      yield* storage.write([entry(1), entry(2), entry(3)])
      const boundary = { index: 2, term: 2, membership: Membership.none }
      const snapshot = { ...boundary, size: 0, checksum: 0 }
      yield* storage.write([{ hardState: undefined, truncateAfter: undefined, entries: undefined, boundary, snapshot }])

      assert.deepStrictEqual(disk.slabs, [Entries.noop(3, 3)])
    }))

  it.effect("starts its log after the snapshot if an entry covered by the snapshot is corrupt", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const snapshot = { index: 3, term: 3, membership: Membership.none, size: 0, checksum: 0 }
      yield* Effect.scoped(Effect.gen(function*() {
        const storage = yield* MemoryStorage.make(disk)
        yield* storage.open(identity)
        yield* storage.write([entry(1), entry(2), entry(3), { ...entry(4), snapshot }])
      }))

      MemoryStorage.damage(disk, 2)
      const storage = yield* MemoryStorage.make(disk)
      const { damaged, log } = yield* storage.open(identity)

      assert.deepStrictEqual([log.boundary.index, log.last, damaged?.last, disk.slabs], [3, 3, 4, []])
      yield* storage.write([{ ...entry(5), entries: Entries.noop(4, 5) }])
      assert.strictEqual(disk.recovered.log.last, 4)
    }))

  it.effect("is discarded with the layer that created it", () =>
    Effect.gen(function*() {
      const last = Effect.scoped(Effect.gen(function*() {
        const storage = Context.get(yield* Layer.build(Layer.fresh(MemoryStorage.layer)), Storage)
        const { log } = yield* storage.open(identity)
        yield* storage.write([entry(1)])
        return log.last
      }))

      assert.deepStrictEqual([yield* last, yield* last], [0, 0])
    }))

  it.effect("dies on a non-contiguous write and stores none of it", () =>
    Effect.gen(function*() {
      const disk = MemoryStorage.makeDisk()
      const storage = yield* MemoryStorage.make(disk)
      yield* storage.open(identity)

      const defect = yield* Effect.catchDefect(Effect.as(storage.write([entry(2)]), undefined), Effect.succeed)

      assert.match(`${defect}`, /entries start at 2, but the log ends at 0/)
      assert.strictEqual(disk.recovered.hardState.term, 0)
    }))
})

describe("a stream that refills one buffer", () => {
  const refilled = Stream.suspend(() => {
    const buffer = Buffer.alloc(2)
    return Stream.map(Stream.fromIterable([1, 2], { chunkSize: 1 }), (byte) => buffer.fill(byte))
  })
  const opened = Effect.tap(MemoryStorage.make(MemoryStorage.makeDisk()), (storage) => storage.open(identity))

  it.effect("is stored as a snapshot of all its chunks", () =>
    Effect.gen(function*() {
      const taken = yield* (yield* opened).takeSnapshot(1, refilled)
      assert.deepStrictEqual(taken, { size: 4, checksum: crc32(Uint8Array.of(1, 1, 2, 2)) })
    }))

  it.effect("is stored as a file, which its reader cannot change", () =>
    Effect.gen(function*() {
      const files = (yield* opened).files!
      yield* files.write("a", refilled)
      for (const chunk of yield* Stream.runCollect(files.read("a"))) chunk.fill(9)
      assert.deepStrictEqual(yield* Stream.runCollect(files.read("a")), [Uint8Array.of(1, 1), Uint8Array.of(2, 2)])
    }))
})
