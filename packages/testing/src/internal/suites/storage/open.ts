/** `StorageTest` cases for `open`, which checks the owner and locks the storage. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { diskTest } from "./diskTest.ts"
import { assertFresh, commands, identity, load, type MakeDisk, reasonOf, withStorage, write } from "./fixtures.ts"

export const openCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("when it is opened", () => {
    it.effect("has term 0, no vote and an empty log if it is new", () =>
      Effect.gen(function*() {
        const loaded = yield* load(yield* makeDisk)

        assertFresh(loaded)
      }))

    diskTest("keeps the disk ID with which it was first opened", makeDisk, function*(layer) {
      yield* load(layer)

      const loaded = yield* withStorage(layer, (storage) => Effect.succeed(storage.loaded), {
        ...identity,
        incarnation: 8
      })

      assert.strictEqual(loaded.incarnation, 7)
    })

    diskTest("rejects another node or cluster, and still opens for its owner", makeDisk, function*(layer) {
      yield* withStorage(layer, ({ write: save }) => save([write({ entries: commands(1, 1, 3) })]))

      const otherNode = yield* reasonOf(withStorage(layer, () => Effect.void, { ...identity, node: "n2" }))
      const otherCluster = yield* reasonOf(withStorage(layer, () => Effect.void, { ...identity, cluster: "other" }))

      assert.deepStrictEqual([otherNode, otherCluster], ["Foreign", "Foreign"])
      assert.strictEqual((yield* load(layer)).log.last, 3)
    })

    diskTest("is locked while open, and unlocked after it is closed", makeDisk, function*(layer) {
      const second = yield* withStorage(layer, () => reasonOf(load(layer)))

      assert.strictEqual(second, "Locked")
      assert.strictEqual((yield* load(layer)).log.last, 0)
    })

    diskTest("stays locked and usable after a second open fails", makeDisk, function*(layer) {
      yield* withStorage(layer, (storage) =>
        Effect.gen(function*() {
          yield* reasonOf(load(layer))
          assert.strictEqual(yield* reasonOf(load(layer)), "Locked")
          yield* storage.write([write({ entries: commands(1, 1, 1) })])
        }))

      assert.strictEqual((yield* load(layer)).log.last, 1)
    })
  })
