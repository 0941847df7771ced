/** `StorageTest` cases for the term and vote, and for the order of writes. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { diskTest } from "./diskTest.ts"
import { allFrom, assertFresh, commands, expected, load, type MakeDisk, withStorage, write } from "./fixtures.ts"

export const hardStateCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a write", () => {
    for (const votedFor of ["n2", "", "0", "ä∑😀", undefined]) {
      diskTest(
        `keeps a term with ${votedFor === undefined ? "no vote" : `a vote for ${JSON.stringify(votedFor)}`}`,
        makeDisk,
        function*(layer) {
          const hardState = { term: 3, votedFor }

          yield* withStorage(layer, (storage) => storage.write([write({ hardState })]))

          assert.deepStrictEqual((yield* load(layer)).hardState, hardState)
        }
      )
    }

    diskTest("replaces term and vote together, so a new term clears the old vote", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) =>
        storage.write([
          write({ hardState: { term: 1, votedFor: "n2" } }),
          write({ hardState: { term: Number.MAX_SAFE_INTEGER, votedFor: undefined } })
        ]))

      const { hardState } = yield* load(layer)
      assert.deepStrictEqual(hardState, { term: Number.MAX_SAFE_INTEGER, votedFor: undefined })
    })
  })

export const orderCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("a write", () => {
    diskTest("leaves omitted parts unchanged", makeDisk, function*(layer) {
      const hardState = { term: 2, votedFor: "n3" }
      yield* withStorage(layer, (storage) => storage.write([write({ hardState, entries: commands(1, 2, 2) })]))

      yield* withStorage(layer, (storage) => storage.write([write({ entries: commands(3, 2, 1) })]))
      const loaded = yield* load(layer)

      assert.deepStrictEqual(loaded.hardState, hardState)
      assert.deepStrictEqual(loaded.log.runs, [{ start: 1, term: 2 }])
      assert.strictEqual(loaded.log.last, 3)
    })

    diskTest("that is empty changes nothing", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) => Effect.andThen(storage.write([]), storage.write([write({})])))

      assertFresh(yield* load(layer))
    })

    it.effect.each(["write", "now"])(
      "is applied after the preceding writes of its batch, through `%s`",
      (method) =>
        Effect.gen(function*() {
          const layer = yield* makeDisk
          const writes = [
            write({ hardState: { term: 1, votedFor: "n1" }, entries: commands(1, 1, 5) }),
            write({ truncateAfter: 2, entries: commands(3, 2, 2) }),
            write({ hardState: { term: 3, votedFor: undefined }, truncateAfter: 3 }),
            write({ entries: commands(4, 3, 3) })
          ]

          yield* withStorage(layer, ({ write }) => (method === "now" && write.now || write)(writes))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              const { log } = storage.loaded
              assert.deepStrictEqual(log.runs, [{ start: 1, term: 1 }, { start: 3, term: 2 }, { start: 4, term: 3 }])
              assert.deepStrictEqual(yield* allFrom(storage, 1, 6), [
                ...expected(1, 2, 1),
                ...expected(3, 3, 2),
                ...expected(4, 6, 3)
              ])
            }))
        })
    )
  })
