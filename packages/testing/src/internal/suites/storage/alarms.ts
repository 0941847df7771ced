/** Test cases: the storage keeps the text of the alarms, or does not offer to. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { commands, life, load, type MakeDisk, write } from "./fixtures.ts"

export const alarmCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the text of the alarms", () => {
    it.effect("is the newest one when the storage is opened again, and the log is as it was", () =>
      Effect.gen(function*() {
        const layer = yield* makeDisk
        const keepsAlarms = yield* life(layer, ({ keepAlarms, write: save }) =>
          Effect.gen(function*() {
            yield* save([write({ entries: commands(1, 1, 3) })])
            if (keepAlarms === undefined) return false
            yield* keepAlarms("a long text that is not the last one")
            yield* Effect.all([save([write({ entries: commands(4, 1, 1) })]), keepAlarms("\"ä\" \u0000")], {
              concurrency: "unbounded"
            })
            return true
          }))

        const { alarms, log } = yield* load(layer)

        assert.deepStrictEqual([alarms, log.last], [keepsAlarms ? "\"ä\" \u0000" : undefined, 4])
      }))
  })
