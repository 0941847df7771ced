/** `StorageTest` cases for a crash during a write. */
import { assert, describe } from "@effect/vitest"
import * as Recovery from "effect-raft/Recovery"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { diskTest } from "./diskTest.ts"
import { allFrom, commands, guaranteed, load, type MakeDisk, reasonOf, withStorage, write } from "./fixtures.ts"

export const crashCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("when the node crashes during a write", () => {
    const before = [write({ hardState: { term: 1, votedFor: "n1" }, entries: commands(1, 1, 5) })]
    const batch = [
      write({ truncateAfter: 3, entries: commands(4, 2, 4), hardState: { term: 2, votedFor: undefined } }),
      write({ entries: commands(8, 2, 2) }),
      write({ hardState: { term: 3, votedFor: "n2" } }),
      write({ truncateAfter: 7, entries: commands(8, 3, 1), hardState: { term: 4, votedFor: "n3" } }),
      write({ entries: commands(9, 4, 3) })
    ]
    const start = before.reduce(Recovery.after, Recovery.fresh)
    const states = batch.reduce(
      (found, each) => [...found, guaranteed(Recovery.after(found[found.length - 1] ?? start, each))],
      [guaranteed(start)]
    )

    for (const yields of [0, 1, 2, 3, 4, 5, 8]) {
      diskTest(
        `keeps a prefix of the writes, each atomically (interrupted after ${yields} yields)`,
        makeDisk,
        function*(layer) {
          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              yield* storage.write(before)
              const writing = yield* Effect.forkChild(storage.write(batch), { startImmediately: true })
              for (let count = 0; count < yields; count++) yield* Effect.yieldNow
              yield* Fiber.interrupt(writing)
            }))

          yield* withStorage(layer, (storage) =>
            Effect.gen(function*() {
              assert.deepInclude(
                states,
                guaranteed(storage.loaded),
                "an interrupted batch must leave a prefix of whole writes"
              )
              yield* allFrom(storage, 1, storage.loaded.log.last)
            }))
        }
      )
    }

    diskTest("rejects reads and writes after it is closed", makeDisk, function*(layer) {
      const closed = yield* withStorage(layer, (storage) => Effect.as(storage.write(before), storage))

      const outcome = yield* withStorage(
        layer,
        () => Effect.all([reasonOf(closed.write(batch)), reasonOf(closed.read(1, 5, 1000))])
      )

      assert.deepStrictEqual(outcome, ["Failed", "Failed"])
      assert.strictEqual((yield* load(layer)).log.last, 5)
    })
  })
