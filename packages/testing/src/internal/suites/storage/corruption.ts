/** `StorageTest` cases for a storage that can open a log with a corrupt entry and report the corruption. */
import { assert, describe, it } from "@effect/vitest"
import { type Log, Membership } from "effect-raft/engine"
import type { Damaged, Storage } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { allFrom, commands, expected, load, withStorage, write } from "./fixtures.ts"

/** A disk, and a function that corrupts an entry's record. */
export interface DamageableDisk<E> {
  readonly layer: Layer.Layer<Storage, E>
  readonly damage: (index: number) => Effect.Effect<void>
}

export type MakeDamageableDisk<E> = Effect.Effect<DamageableDisk<E>, E, Scope.Scope>

const boundary: Log.Boundary = {
  index: 0,
  term: 0,
  membership: Membership.make([{ id: "n1", address: "host:1" }])
}

/** Creates a log of ten separately written entries, and corrupts the sixth. */
const corruptDisk = Effect.fnUntraced(function*<E>(makeDisk: MakeDamageableDisk<E>) {
  const { damage, layer } = yield* makeDisk
  yield* withStorage(layer, (storage) =>
    Effect.gen(function*() {
      yield* storage.write([write({ boundary, hardState: { term: 1, votedFor: "n1" } })])
      for (let index = 1; index <= 10; index++) {
        const hardState = index === 8 ? { term: 4, votedFor: "n3" } : undefined
        yield* storage.write([write({ hardState, entries: commands(index, index < 8 ? 1 : 4, 1) })])
      }
    }))
  yield* damage(6)
  return layer
})

const formerEnd = (damaged: Damaged | undefined) =>
  damaged && { last: damaged.last, lastTerm: damaged.lastTerm, term: damaged.term }

const expectedEnd = { last: 10, lastTerm: 4, term: 4 }

export const corruptionCases = <E>(name: string, makeDisk: MakeDamageableDisk<E>) =>
  describe(`${name} as a corrupt Storage`, () => {
    it.effect("reports the former end of the log and the intact prefix, and opening changes nothing", () =>
      Effect.gen(function*() {
        const layer = yield* corruptDisk(makeDisk)
        for (let times = 0; times < 3; times++) {
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const { damaged, hardState, log } = storage.loaded
              assert.deepStrictEqual(formerEnd(damaged), expectedEnd)
              assert.deepStrictEqual([log.last, hardState], [5, { term: 5, votedFor: undefined }])
              assert.include(damaged?.found.message ?? "", "damaged at byte")
              assert.deepStrictEqual(yield* allFrom(storage, 1, 5), expected(1, 5, 1))
            }))
        }
      }))

    it.effect("appends after the intact prefix, and still reports the corruption after reopening", () =>
      Effect.gen(function*() {
        const layer = yield* corruptDisk(makeDisk)
        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(6, 4, 2) })])
            yield* storage.write([write({ truncateAfter: 6 }), write({ entries: commands(7, 5, 3) })])
          }))

        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            assert.deepStrictEqual(formerEnd(storage.loaded.damaged), expectedEnd)
            assert.deepStrictEqual([storage.loaded.log.last, storage.loaded.hardState.term], [9, 5])
            const all = [...expected(1, 5, 1), ...expected(6, 6, 4), ...expected(7, 9, 5)]
            assert.deepStrictEqual(yield* allFrom(storage, 1, 9), all)
          }))
      }))

    it.effect("stops reporting the corruption after a write with `isRepaired`", () =>
      Effect.gen(function*() {
        const layer = yield* corruptDisk(makeDisk)
        const hardState = { term: 5, votedFor: "n2" }
        yield* withStorage(layer, (storage) =>
          Effect.gen(function*() {
            yield* storage.write([write({ entries: commands(6, 5, 6) })])
            yield* storage.write([write({ hardState, isRepaired: true })])
          }))

        const loaded = yield* load(layer)
        assert.isUndefined(loaded.damaged)
        assert.deepStrictEqual([loaded.log.last, loaded.hardState], [11, hardState])
      }))

    it.effect("treats a repair without a term and vote as a defect", () =>
      Effect.gen(function*() {
        const layer = yield* corruptDisk(makeDisk)
        const defect = yield* withStorage(layer, (storage) =>
          Effect.catchDefect(
            Effect.as(storage.write([write({ isRepaired: true })]), undefined),
            (cause) => Effect.succeed(cause)
          ))

        assert.include(`${defect}`, "has no term and vote")
        assert.deepStrictEqual(formerEnd((yield* load(layer)).damaged), expectedEnd)
      }))
  })
