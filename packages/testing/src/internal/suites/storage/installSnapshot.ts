/** `StorageTest` cases for receiving a snapshot in chunks and installing it. */
import { assert, describe, it } from "@effect/vitest"
import type { Log } from "effect-raft/engine"
import type { Storage, StorageWrite } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { diskTest } from "./diskTest.ts"
import { allFrom, commands, expected, load, type MakeDisk, reasonOf, withStorage, write } from "./fixtures.ts"
import { assertIntact, rejectionOf, snapshotOf, stateOf } from "./takeSnapshot.ts"

const bytes = stateOf(150_000)
const snapshot = snapshotOf(100, 5, bytes)
const boundary: Log.Boundary = { index: 100, term: 5, membership: snapshot.membership }

/** Returns the writes for the chunks that start in [from, to). */
const chunks = (of: Log.Snapshot, state: Uint8Array, from = 0, to = state.length): ReadonlyArray<StorageWrite> => {
  const writes: Array<StorageWrite> = []
  for (let offset = 0; offset < state.length; offset += 20_000) {
    if (offset < from || offset >= to) continue
    writes.push(write({ chunk: { snapshot: of, offset, bytes: state.subarray(offset, offset + 20_000) } }))
  }
  return writes
}

const writeEach = (storage: Storage["Service"], writes: ReadonlyArray<StorageWrite>) =>
  Effect.forEach(writes, (each) => storage.write([each]), { discard: true })

/** Whether a write dies with a defect. */
const isDefect = (storage: Storage["Service"], invalid: StorageWrite) =>
  Effect.map(
    Effect.exit(storage.write([invalid])),
    (exit) => exit._tag === "Failure" && exit.cause.reasons.some((reason) => reason._tag === "Die")
  )

export const chunkCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a snapshot received in chunks", () => {
    it.effect("becomes current only when a write references it, and is then recovered intact", () =>
      Effect.gen(function*() {
        for (const batches of [1, 8]) {
          const layer = yield* makeDisk
          const writes = chunks(snapshot, bytes)
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              if (batches === 1) yield* storage.write(writes)
              else yield* writeEach(storage, writes)
              assert.strictEqual(yield* reasonOf(storage.readSnapshot(snapshot, 0, 1)), "Failed")
              yield* storage.write([write({ snapshot, boundary })])
              yield* assertIntact(storage, snapshot, bytes)
            }))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              assert.deepStrictEqual(storage.loaded.snapshot, snapshot)
              yield* assertIntact(storage, snapshot, bytes)
            }))
        }
      }))

    diskTest("can become current in the write of its last chunk", makeDisk, function*(layer) {
      const last = chunks(snapshot, bytes, 140_000)[0] ?? write({})

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* writeEach(storage, chunks(snapshot, bytes, 0, 140_000))
          yield* storage.write([{ ...last, snapshot, boundary }])
        }))

      yield* withStorage(layer, (storage) => assertIntact(storage, snapshot, bytes))
    })

    it.effect("restarts at offset 0, discarding earlier chunks", () =>
      Effect.gen(function*() {
        const other = snapshotOf(100, 5, stateOf(90_000, 2))
        for (const next of [snapshot, other]) {
          const state = next === snapshot ? bytes : stateOf(90_000, 2)
          const layer = yield* makeDisk
          const outcome = yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              yield* writeEach(storage, [...chunks(snapshot, bytes), ...chunks(next, state, 0, 40_000)])
              return yield* rejectionOf(storage, snapshot)
            }))
          yield* withStorage(layer, (storage) =>
            writeEach(storage, [
              ...chunks(snapshot, bytes, 0, 60_000),
              ...chunks(next, state),
              write({ snapshot: next, boundary })
            ]))

          assert.strictEqual(outcome, "Corrupt")
          yield* withStorage(layer, (storage) => assertIntact(storage, next, state))
        }
      }))
  })

export const chunkSequenceCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a snapshot received in chunks", () => {
    diskTest("is discarded when the storage is closed, and must restart at offset 0", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) => writeEach(storage, chunks(snapshot, bytes)))

      const outcome = yield* withStorage(layer, (storage) => rejectionOf(storage, snapshot))
      const nextChunk = chunks(snapshot, bytes, 20_000, 40_000)[0] ?? write({})

      assert.strictEqual(outcome, "Corrupt")
      assert.isTrue(
        yield* withStorage(layer, (storage) => isDefect(storage, nextChunk)),
        "after reopening, a chunk that is not at offset 0 must be a defect"
      )
      assert.isUndefined((yield* load(layer)).snapshot)
    })

    it.effect("causes a defect on a gap, a repeated chunk or a chunk of another snapshot", () =>
      Effect.gen(function*() {
        const other = chunks({ ...snapshot, term: 6 }, bytes, 40_000, 60_000)
        const wrong = [chunks(snapshot, bytes, 60_000, 80_000), chunks(snapshot, bytes, 20_000, 40_000), other]
        for (const [invalid] of wrong) {
          const layer = yield* makeDisk
          const outcome = yield* withStorage(layer, (storage) =>
            Effect.andThen(
              writeEach(storage, chunks(snapshot, bytes, 0, 40_000)),
              isDefect(storage, invalid ?? write({}))
            ))
          assert.isTrue(outcome, "a chunk that does not continue the previous one must be a defect")
        }
      }))
  })

export const rejectionCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a snapshot received in chunks", () => {
    it.effect("is rejected unless it is complete and intact, and the whole write is discarded", () =>
      Effect.gen(function*() {
        const flipped = Uint8Array.from(bytes, (byte, position) => (position === 99_999 ? byte ^ 4 : byte))
        for (const writes of [chunks(snapshot, bytes, 0, 140_000), chunks(snapshot, flipped), []]) {
          const layer = yield* makeDisk

          const outcome = yield* withStorage(
            layer,
            (storage) => Effect.andThen(writeEach(storage, writes), rejectionOf(storage, snapshot))
          )

          assert.strictEqual(outcome, "Corrupt")
          const loaded = yield* load(layer)
          assert.deepStrictEqual([loaded.hardState.term, loaded.snapshot], [0, undefined])
        }
      }))

    diskTest("does not conflict with the same snapshot taken locally", makeDisk, function*(layer) {
      const own = snapshotOf(3, 1, bytes)

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 5) })])
          yield* writeEach(storage, chunks(own, bytes, 0, 60_000))
          yield* storage.takeSnapshot(3, Stream.make(bytes))
          yield* storage.write([write({ snapshot: own })])
        }))

      yield* withStorage(layer, (storage) => assertIntact(storage, own, bytes))
    })
  })

export const installCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("an installed snapshot", () => {
    it.effect("replaces the log, which continues after it", () =>
      Effect.gen(function*() {
        for (const truncateAfter of [undefined, 0, 4]) {
          const layer = yield* makeDisk
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              yield* storage.write([write({ entries: commands(1, 1, 10) })])
              yield* storage.write(chunks(snapshot, bytes))
              yield* storage.write([write({ truncateAfter, boundary, snapshot })])
              yield* storage.write([write({ entries: commands(101, 5, 2) }), write({ entries: commands(103, 6, 2) })])
              assert.strictEqual(yield* reasonOf(storage.read(100, 101, 1000)), "Failed")
            }))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const { log } = storage.loaded
              assert.deepStrictEqual([log.boundary, log.last], [boundary, 104])
              assert.deepStrictEqual(log.runs, [{ start: 101, term: 5 }, { start: 103, term: 6 }])
              assert.deepStrictEqual(
                yield* allFrom(storage, 101, 104),
                [...expected(101, 102, 5), ...expected(103, 104, 6)]
              )
              yield* assertIntact(storage, snapshot, bytes)
              yield* storage.write([write({ truncateAfter: 100, entries: commands(101, 7, 1) })])
            }))
          yield* withStorage(
            layer,
            (storage) =>
              Effect.map(allFrom(storage, 101, 101), (found) => assert.deepStrictEqual(found, expected(101, 101, 7)))
          )
        }
      }))

    diskTest("keeps the log entries that follow it", makeDisk, function*(layer) {
      const early = snapshotOf(6, 1, bytes)

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 10) })])
          yield* storage.write(chunks(early, bytes))
          yield* storage.write([write({ boundary: { ...boundary, index: 6, term: 1 }, snapshot: early })])
        }))

      yield* withStorage(
        layer,
        (storage) => Effect.map(allFrom(storage, 7, 10), (found) => assert.deepStrictEqual(found, expected(7, 10, 1)))
      )
    })

    diskTest("replaces the previous snapshot, repeatedly", makeDisk, function*(layer) {
      const states = [3, 2, 1].map((seed) => stateOf(seed * 30_000, seed))
      for (const [position, state] of states.entries()) {
        const next = snapshotOf(10 * (position + 1), 1, state)
        const { index, membership, term } = next
        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            yield* writeEach(storage, chunks(next, state))
            yield* storage.write([write({ snapshot: next, boundary: { index, term, membership } })])
            yield* storage.write([write({ entries: commands(index + 1, 1, 2) })])
          }))
        yield* withStorage(layer, (storage) => assertIntact(storage, next, state))
      }
    })
  })
