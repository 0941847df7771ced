/** `StorageTest` cases for making a snapshot current and reading it. */
import { assert, describe, it } from "@effect/vitest"
import type { StorageWrite } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import {
  allFrom,
  commands,
  emptySnapshot,
  load,
  type MakeDisk,
  type Opened,
  reasonOf,
  withStorage,
  write
} from "./fixtures.ts"
import { assertIntact, boundaryOf, filled, inChunks, rejectionOf, snapshotOf, stateOf } from "./takeSnapshot.ts"

const bytes = stateOf(70_000)
const snapshot = snapshotOf(6, 1, bytes)
const adopting: StorageWrite = write({
  hardState: { term: 2, votedFor: "n1" },
  truncateAfter: 8,
  entries: commands(9, 2, 1),
  boundary: { index: 5, term: 1, membership: snapshot.membership },
  snapshot
})

export const currentCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a snapshot becomes current", () => {
    it.effect("atomically with the boundary, the truncation and the rest of its write", () =>
      Effect.gen(function*() {
        for (const yields of [0, 1, 2, 3, 4, 6, 9, 100]) {
          const layer = yield* filled(makeDisk)
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              yield* storage.takeSnapshot(6, inChunks(bytes))
              const writing = yield* Effect.forkChild(storage.write([adopting]), { startImmediately: true })
              for (let count = 0; count < yields; count++) yield* Effect.yieldNow
              yield* Fiber.interrupt(writing)
            }))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const { hardState: { term }, log, snapshot: found } = storage.loaded
              const isAdopted = term === 2
              assert.deepStrictEqual(
                [log.boundary.index, log.last, found],
                isAdopted ? [5, 9, snapshot] : [0, 10, undefined]
              )
              if (isAdopted) yield* assertIntact(storage, snapshot, bytes)
              yield* allFrom(storage, log.boundary.index + 1, log.last)
            }))
        }
      }))

    it.effect("unless its size or checksum is wrong, in which case the whole write is discarded", () =>
      Effect.gen(function*() {
        for (
          const wrong of [{ checksum: (snapshot.checksum ^ 1) >>> 0 }, { size: 69_999 }, { size: 70_001 }, { size: 0 }]
        ) {
          const layer = yield* filled(makeDisk)

          const outcome = yield* withStorage(layer, (storage) =>
            Effect.andThen(
              storage.takeSnapshot(6, inChunks(bytes)),
              rejectionOf(storage, { ...snapshot, ...wrong })
            ))

          assert.strictEqual(outcome, "Corrupt")
          const loaded = yield* load(layer)
          assert.deepStrictEqual([loaded.hardState.term, loaded.snapshot], [0, undefined])
        }
      }))

    it.effect("without bytes if its size is 0, which does not affect a staged snapshot", () =>
      Effect.gen(function*() {
        const layer = yield* filled(makeDisk)
        const empty = emptySnapshot(boundaryOf(snapshotOf(3, 1, stateOf(0))))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ snapshot: empty })])
            assert.strictEqual((yield* storage.readSnapshot(empty, 0, 0)).length, 0)
            yield* storage.takeSnapshot(6, inChunks(bytes))
            yield* storage.write([write({ boundary: boundaryOf(empty) })])
            yield* storage.write([write({ snapshot })])
          }))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            assert.deepStrictEqual([storage.loaded.snapshot, storage.loaded.log.boundary.index], [snapshot, 3])
            yield* assertIntact(storage, snapshot, bytes)
          }))
      }))
  })

const large = stateOf(200_000)
const current = snapshotOf(6, 1, large)

export const readingCases = <E>(makeDisk: MakeDisk<E>) => {
  const withCurrent = <A, E2>(use: (storage: Opened) => Effect.Effect<A, E2>) =>
    Effect.gen(function*() {
      const layer = yield* filled(makeDisk)
      return yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.takeSnapshot(6, inChunks(large))
          yield* storage.write([write({ snapshot: current })])
          return yield* use(storage)
        }))
    })

  describe("the current snapshot", () => {
    it.effect("can be read in any byte range", () =>
      withCurrent((storage) =>
        Effect.gen(function*() {
          const offsets = [0, 1, 65_535, 65_536, 65_537, 131_072, 199_999, 200_000]
          for (const from of offsets) {
            for (const to of offsets.filter((offset) => offset >= from)) {
              const found = yield* storage.readSnapshot(current, from, to - from)
              assert.strictEqual(found.length, to - from)
              assert.isTrue(
                found.every((byte, offset) => byte === large[from + offset]),
                "`readSnapshot` must return the stored bytes"
              )
            }
          }
        })
      ))

    it.effect("cannot be read past its end or with different metadata", () =>
      withCurrent((storage) =>
        Effect.gen(function*() {
          const others = [{ index: 5 }, { term: 2 }, { size: 199_999 }, { checksum: (current.checksum ^ 1) >>> 0 }]
          assert.strictEqual(yield* reasonOf(storage.readSnapshot(current, 199_999, 2)), "Failed")
          for (const other of others) {
            assert.strictEqual(yield* reasonOf(storage.readSnapshot({ ...current, ...other }, 0, 1)), "Failed")
            assert.strictEqual(yield* reasonOf(storage.readSnapshot({ ...current, ...other }, 0, 0)), "Failed")
          }
        })
      ))

    it.effect("reads intact or fails while it is being replaced, and fails afterwards", () =>
      withCurrent((storage) =>
        Effect.gen(function*() {
          const later = stateOf(100_000, 2)
          const next = snapshotOf(8, 1, later)
          yield* storage.takeSnapshot(8, inChunks(later))
          const writing = yield* Effect.forkChild(storage.write([write({ snapshot: next })]), {
            startImmediately: true
          })
          const reads = Array.from({ length: 20 }, () => Effect.exit(assertIntact(storage, current, large)))
          const exits = yield* Effect.forEach(reads, (read) => Effect.andThen(Effect.yieldNow, read))
          yield* Fiber.join(writing)

          for (const exit of exits) {
            if (exit._tag === "Success") continue
            assert.strictEqual(yield* reasonOf(exit), "Failed")
          }
          assert.strictEqual(yield* reasonOf(storage.readSnapshot(current, 0, 1)), "Failed")
          yield* assertIntact(storage, next, later)
        })
      ))
  })
}

export const concurrentSnapshotCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a snapshot whose write is in flight becomes current", () => {
    it.effect("even if another is taken concurrently, which can become current later", () =>
      Effect.gen(function*() {
        for (const index of [6, 7]) {
          const layer = yield* filled(makeDisk)
          const other = index === 6 ? bytes : stateOf(300)
          const first: ReadonlyArray<StorageWrite> = Array.from({ length: 20 }, () => write({}))
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              yield* storage.takeSnapshot(6, inChunks(bytes))
              const writing = yield* Effect.forkChild(storage.write([...first, adopting]), { startImmediately: true })
              yield* storage.takeSnapshot(index, inChunks(other))
              yield* Fiber.join(writing)
              yield* assertIntact(storage, snapshot, bytes)
              if (index > 6) yield* storage.write([write({ snapshot: snapshotOf(index, 1, other) })])
              yield* assertIntact(storage, snapshotOf(index, 1, other), other)
            }))

          yield* withStorage(layer, (storage) => assertIntact(storage, snapshotOf(index, 1, other), other))
        }
      }))
  })
