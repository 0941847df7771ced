/** `StorageTest` cases for appending, truncating and compacting the log. */
import { assert, describe, it } from "@effect/vitest"
import { Membership } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import type { Storage } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { diskTest } from "./diskTest.ts"
import {
  allFrom,
  commands,
  emptySnapshot,
  expected,
  load,
  type MakeDisk,
  withoutSizes,
  withStorage,
  write
} from "./fixtures.ts"

export const growthCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the log", () => {
    diskTest("accepts appends, also after reopening", makeDisk, function*(layer) {
      for (const first of [1, 4, 7]) {
        yield* withStorage(layer, (storage) => storage.write([write({ entries: commands(first, 1, 3) })]))
      }

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          assert.strictEqual(storage.loaded.log.last, 9)
          assert.deepStrictEqual(yield* allFrom(storage, 1, 9), expected(1, 9, 1))
        }))
    })

    diskTest("holds thousands of entries, written singly and in batches of 100", makeDisk, function*(layer) {
      const single = Array.from({ length: 1000 }, (_, offset) => write({ entries: commands(offset + 1, 1, 1) }))
      const many = Array.from(
        { length: 20 },
        (_, offset) => write({ entries: commands(1001 + offset * 100, 1, 100) })
      )

      yield* withStorage(layer, (storage) => Effect.andThen(storage.write(single), storage.write(many)))

      yield* withStorage(layer, (storage) =>
        Effect.map(
          allFrom(storage, 1, storage.loaded.log.last),
          (found) => assert.deepStrictEqual(found, expected(1, 3000, 1))
        ))
    })
  })

export const truncationCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the end of the log", () => {
    diskTest("can be truncated and appended to in one write", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 6) })])
          yield* storage.write([write({ truncateAfter: 3, entries: commands(4, 2, 1) })])
          assert.deepStrictEqual(yield* allFrom(storage, 1, 4), [...expected(1, 3, 1), ...expected(4, 4, 2)])
        }))

      const { log } = yield* load(layer)
      assert.deepStrictEqual([log.last, log.runs], [4, [{ start: 1, term: 1 }, { start: 4, term: 2 }]])
    })

    diskTest("can be truncated to an empty log", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) => storage.write([write({ entries: commands(1, 1, 3) })]))

      yield* withStorage(layer, (storage) => storage.write([write({ truncateAfter: 0 })]))
      yield* withStorage(layer, (storage) => storage.write([write({ entries: commands(1, 4, 2) })]))

      yield* withStorage(layer, (storage) =>
        Effect.map(
          allFrom(storage, 1, storage.loaded.log.last),
          (found) => assert.deepStrictEqual(found, expected(1, 2, 4))
        ))
    })

    diskTest("keeps only the remaining entries of each write after repeated truncation", makeDisk, function*(layer) {
      const check = (storage: Storage["Service"]) =>
        Effect.map(
          allFrom(storage, 1, 4),
          (found) => assert.deepStrictEqual(found, [...expected(1, 1, 1), ...expected(2, 2, 2), ...expected(3, 4, 3)])
        )

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 4) })])
          yield* storage.write([write({ truncateAfter: 1, entries: commands(2, 2, 9) })])
          yield* storage.write([write({ truncateAfter: 2 })])
          yield* storage.write([write({ entries: commands(3, 3, 2) })])
          yield* check(storage)
        }))

      yield* withStorage(layer, check)
    })
  })

export const boundaryCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the start of the log", () => {
    diskTest("moves to the boundary, with its membership", makeDisk, function*(layer) {
      const members = [{ id: "n1", address: "host:1" }, { id: "n2", address: "" }, { id: "ü", address: "host:3" }]
      const departing = [{ id: "n8", address: "" }, { id: "n9", address: "ü:9" }]
      const membership = { ...Membership.make(members), outgoing: ["n1", "n9"], departing, promoting: ["n2", "ü"] }

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 4) }), write({ entries: commands(5, 2, 3) })])
          const boundary = { index: 3, term: 1, membership }
          yield* storage.write([write({ boundary, snapshot: emptySnapshot(boundary) })])
          assert.deepStrictEqual(yield* allFrom(storage, 4, 7), [...expected(4, 4, 1), ...expected(5, 7, 2)])
        }))

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          const { log } = storage.loaded
          assert.deepStrictEqual(log.boundary, { index: 3, term: 1, membership })
          assert.deepStrictEqual([log.last, log.runs], [7, [{ start: 4, term: 1 }, { start: 5, term: 2 }]])
          assert.deepStrictEqual(yield* allFrom(storage, 4, 7), [...expected(4, 4, 1), ...expected(5, 7, 2)])
        }))
    })

    diskTest("stores a membership while the log is empty", makeDisk, function*(layer) {
      const boundary = { index: 0, term: 0, membership: Membership.make([{ id: "n1", address: "host:1" }]) }

      yield* withStorage(layer, (storage) => storage.write([write({ boundary })]))

      assert.deepStrictEqual(withoutSizes((yield* load(layer)).log), { ...Recovery.fresh.log, boundary })
    })

    diskTest("can move past the last entry, and the log continues from there", makeDisk, function*(layer) {
      const boundary = { index: 100, term: 5, membership: Membership.none }

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* storage.write([write({ entries: commands(1, 1, 4) })])
          yield* storage.write([
            write({ truncateAfter: 0, boundary, snapshot: emptySnapshot(boundary) }),
            write({ entries: commands(101, 6, 2) })
          ])
        }))

      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          const log = withoutSizes(storage.loaded.log)
          const runs = [{ start: 101, term: 6 }]
          assert.deepStrictEqual(log, { boundary, runs, memberships: [], last: 102, sizes: [] })
          assert.deepStrictEqual(yield* allFrom(storage, 101, 102), expected(101, 102, 6))
        }))
    })
  })

export const identityCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the start of the log", () => {
    it.effect("can be rewritten at the same index to add the cluster ID", () =>
      Effect.gen(function*() {
        const membership = Membership.make([{ id: "n1", address: "host:1" }])
        const origin = { format: 1, origin: Number.MAX_SAFE_INTEGER }
        for (const last of [0, 4]) {
          const layer = yield* makeDisk
          const boundary = { index: last, term: Math.min(1, last), membership }
          const snapshot = last === 0 ? undefined : emptySnapshot(boundary)
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              if (last > 0) yield* storage.write([write({ entries: commands(1, 1, last) })])
              yield* storage.write([write({ boundary, snapshot })])
              yield* storage.write([write({ entries: commands(last + 1, 1, 2) })])
              yield* storage.write([write({ boundary: { ...boundary, membership: { ...membership, ...origin } } })])
            }))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const { log } = storage.loaded
              assert.deepStrictEqual(log.boundary, { ...boundary, membership: { ...membership, ...origin } })
              assert.deepStrictEqual(storage.loaded.snapshot, snapshot)
              assert.deepStrictEqual(yield* allFrom(storage, last + 1, last + 2), expected(last + 1, last + 2, 1))
            }))
        }
      }))
  })
