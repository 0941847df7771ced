/** `StorageTest` cases for taking snapshots. */
import { assert, describe, it } from "@effect/vitest"
import { type Log, Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import type { Storage, StorageError } from "effect-raft/Storage"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { skippableTest } from "../skippableTest.ts"
import {
  allFrom,
  commands,
  emptySnapshot,
  expected,
  load,
  type MakeDisk,
  type Opened,
  reasonOf,
  withStorage,
  write
} from "./fixtures.ts"

const membership = Membership.make([{ id: "n1", address: "host:1" }])

/** Generates bytes with a period of 16 MiB, so that a read at the wrong offset returns different bytes. */
export const stateOf = (size: number, seed = 1): Uint8Array =>
  Uint8Array.from(
    { length: size },
    (_, offset) => (offset * 31 + (offset >> 8) * 7 + (offset >> 16) + seed * 101) & 0xff
  )

export const snapshotOf = (index: number, term: number, bytes: Uint8Array): Log.Snapshot => ({
  index,
  term,
  membership,
  size: bytes.length,
  checksum: crc32(bytes)
})

/** Streams the bytes in chunks of the given size. */
export const inChunks = (bytes: Uint8Array, size = 10_000): Stream.Stream<Uint8Array> =>
  Stream.mapEffect(
    Stream.range(0, Math.ceil(bytes.length / size) - 1),
    (offset) => Effect.sync(() => bytes.slice(offset * size, (offset + 1) * size))
  )

export const boundaryOf = ({ index, membership, term }: Log.Snapshot): Log.Boundary => ({
  index,
  term,
  membership
})

/** Checks all bytes of a snapshot. */
export const assertIntact: (
  storage: Storage["Service"],
  snapshot: Log.Snapshot,
  bytes: Uint8Array
) => Effect.Effect<void, StorageError> = Effect.fnUntraced(function*(storage, snapshot, bytes) {
  const found = yield* storage.readSnapshot(snapshot, 0, bytes.length)
  assert.strictEqual(found.length, bytes.length)
  assert.isTrue(found.every((byte, offset) => byte === bytes[offset]), "`readSnapshot` must return the stored bytes")
})

/**
 * Tries to make the snapshot current, and returns the reason for the expected failure. The storage must not be used
 * afterwards.
 */
export const rejectionOf = (storage: Storage["Service"], snapshot: Log.Snapshot) =>
  reasonOf(storage.write([write({ snapshot, hardState: { term: 99, votedFor: undefined } })]))

/** Creates a disk with ten entries of term 1. */
export const filled = Effect.fnUntraced(function*<E>(makeDisk: MakeDisk<E>) {
  const layer = yield* makeDisk
  yield* withStorage(layer, (storage) => storage.write([write({ entries: commands(1, 1, 10) })]))
  return layer
})

const noSize = "the storage lacks `size`: the node reports no disk usage, so growth goes unnoticed"

export const takingCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a local snapshot", () => {
    for (const size of [0, 1, 65_535, 65_536, 65_537, 200_000]) {
      it.effect(`of ${size} bytes reports its size and CRC-32, and is recovered intact once it is current`, () =>
        Effect.gen(function*() {
          const layer = yield* filled(makeDisk)
          const bytes = stateOf(size)
          const snapshot = snapshotOf(6, 1, bytes)

          for (const chunkSize of [70_000, 65_536, 999]) {
            yield* withStorage(layer, (storage) =>
              Effect.gen(function*() {
                const taken = yield* storage.takeSnapshot(6, inChunks(bytes, chunkSize))
                assert.deepStrictEqual(taken, { size, checksum: crc32(bytes) })
                yield* storage.write([write({ snapshot })])
                yield* assertIntact(storage, snapshot, bytes)
              }))
            yield* withStorage(layer, (storage) =>
              Effect.gen(function*() {
                assert.deepStrictEqual(storage.loaded.snapshot, snapshot)
                yield* assertIntact(storage, snapshot, bytes)
              }))
          }
        }))
    }

    it.effect("becomes current only when a write references it, and is otherwise discarded on restart", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const bytes = stateOf(1000)
        const snapshot = snapshotOf(6, 1, bytes)

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            yield* storage.takeSnapshot(6, inChunks(bytes))
            yield* storage.write([write({ hardState: { term: 2, votedFor: "n1" } })])
            assert.strictEqual(yield* reasonOf(storage.readSnapshot(snapshot, 0, 1)), "Failed")
          }))

        assert.isUndefined((yield* load(layer)).snapshot)
        assert.strictEqual(yield* withStorage(layer, (storage) => rejectionOf(storage, snapshot)), "Corrupt")
        assert.isUndefined((yield* load(layer)).snapshot)
      }))

    skippableTest(
      "is reflected in `snapshotAge` and `size`, if the storage reports them",
      (skip) =>
        Effect.gen(function*() {
          const layer = yield* filled(makeDisk)
          const start = yield* Clock.currentTimeMillis
          const [before, after] = yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const sizeBefore = storage.size?.()
              yield* storage.takeSnapshot(6, inChunks(stateOf(200_000)))
              yield* storage.write([write({ snapshot: snapshotOf(6, 1, stateOf(200_000)) })])
              return [sizeBefore, storage.size?.()]
            }))
          if (before !== undefined) assert.isAbove(after ?? 0, before, "`size` must include the snapshot")
          const { snapshotAge } = yield* load(layer)
          if (snapshotAge === undefined) {
            const noAge = "the storage does not report `snapshotAge`: after a restart, the snapshot's age is unknown"
            return skip(before === undefined ? `${noAge}; ${noSize}` : noAge)
          }
          // Allow 2 extra seconds, because some file systems round modification times.
          assert.isAtMost(Math.abs(snapshotAge), (yield* Clock.currentTimeMillis) - start + 2000)
          if (before === undefined) skip(noSize)
        })
    )
  })

export const stagingCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a local snapshot", () => {
    it.effect("replaces a staged snapshot at the same or another index", () =>
      Effect.gen(function*() {
        for (const index of [5, 6]) {
          const layer = yield* filled(makeDisk)
          const first = stateOf(1000, 1)
          const second = stateOf(1000, 2)
          const taking = (storage: Opened) =>
            Effect.andThen(storage.takeSnapshot(5, inChunks(first)), storage.takeSnapshot(index, inChunks(second)))

          const outcome = yield* withStorage(
            layer,
            (storage) => Effect.andThen(taking(storage), rejectionOf(storage, snapshotOf(5, 1, first)))
          )
          yield* withStorage(
            layer,
            (storage) =>
              Effect.andThen(taking(storage), storage.write([write({ snapshot: snapshotOf(index, 1, second) })]))
          )

          assert.strictEqual(outcome, "Corrupt")
          yield* withStorage(layer, (storage) => assertIntact(storage, snapshotOf(index, 1, second), second))
        }
      }))

    it.effect("can become current only at its own index", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const bytes = stateOf(1000)

        const outcome = yield* withStorage(
          layer,
          (storage) =>
            Effect.andThen(storage.takeSnapshot(5, inChunks(bytes)), rejectionOf(storage, snapshotOf(6, 1, bytes)))
        )

        assert.strictEqual(outcome, "Corrupt")
      }))

    it.effect("can be streamed with a size of several megabytes", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const chunk = (offset: number) => stateOf(50_000, offset)
        const count = 100
        const checksum = Array.from({ length: count }).reduce<number>((sum, _, offset) => crc32(chunk(offset), sum), 0)
        const chunks = Stream.mapEffect(Stream.range(0, count - 1), (offset) => Effect.sync(() => chunk(offset)))
        const snapshot = { ...snapshotOf(6, 1, chunk(0)), size: count * 50_000, checksum }

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            const taken = yield* storage.takeSnapshot(6, chunks)
            assert.deepStrictEqual(taken, { size: snapshot.size, checksum })
            yield* storage.write([write({ snapshot })])
          }))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            for (const offset of [0, 50, 99]) {
              assert.deepStrictEqual(
                [...yield* storage.readSnapshot(snapshot, offset * 50_000, 50_000)],
                [...chunk(offset)]
              )
            }
          }))
      }))
  })

export const interruptedCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a local snapshot", () => {
    it.effect("is discarded if its stream fails, and the error is propagated", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const bytes = stateOf(100_000)
        const failing = Stream.concat(inChunks(bytes), Stream.fail("no more"))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            assert.strictEqual(yield* Effect.flip(storage.takeSnapshot(6, failing)), "no more")
            assert.strictEqual(yield* rejectionOf(storage, snapshotOf(6, 1, bytes)), "Corrupt")
          }))
        assert.isUndefined((yield* load(layer)).snapshot)
      }))

    it.effect("is discarded if it is interrupted, and another can be taken", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const bytes = stateOf(100_000)
        const snapshot = snapshotOf(6, 1, bytes)
        const started = yield* Deferred.make<void>()
        const stuck = Stream.concat(
          inChunks(bytes),
          Stream.fromEffect(Effect.andThen(Deferred.succeed(started, undefined), Effect.never))
        )

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            const taking = yield* Effect.forkChild(storage.takeSnapshot(6, stuck))
            yield* Deferred.await(started)
            yield* Fiber.interrupt(taking)
            yield* storage.takeSnapshot(6, inChunks(bytes))
            yield* storage.write([write({ snapshot })])
          }))

        yield* withStorage(layer, (storage) => assertIntact(storage, snapshot, bytes))
      }))
  })

export const growingCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a local snapshot", () => {
    it.effect("can be taken while the log is appended to, truncated and compacted", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const before = emptySnapshot(boundaryOf(snapshotOf(3, 1, stateOf(0))))
        const bytes = stateOf(200_000)
        const snapshot = snapshotOf(6, 1, bytes)
        const writes = [
          write({ entries: commands(11, 1, 5) }),
          write({ truncateAfter: 12, entries: commands(13, 2, 3) }),
          write({ snapshot: before, boundary: boundaryOf(before) }),
          write({ entries: commands(16, 2, 1) })
        ]

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            const meanwhile = Stream.mapEffect(
              inChunks(bytes, 50_000),
              (chunk, offset) => Effect.as(storage.write(writes.slice(offset, offset + 1)), chunk)
            )
            yield* storage.takeSnapshot(6, meanwhile)
          }))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            assert.deepStrictEqual(storage.loaded.snapshot, before)
            assert.deepStrictEqual(
              yield* allFrom(storage, 4, storage.loaded.log.last),
              [...expected(4, 12, 1), ...expected(13, 16, 2)]
            )
            yield* storage.takeSnapshot(6, inChunks(bytes))
            yield* storage.write([write({ snapshot, boundary: boundaryOf(snapshot) })])
          }))
        yield* withStorage(layer, (storage) => assertIntact(storage, snapshot, bytes))
      }))
  })
