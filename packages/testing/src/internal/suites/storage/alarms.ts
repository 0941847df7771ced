/** `StorageTest` cases for the optional alarm store. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { skippableTest } from "../skippableTest.ts"
import { commands, load, type MakeDisk, withStorage, write } from "./fixtures.ts"

export const alarmCases = <E>(makeDisk: MakeDisk<E>) =>
  describe("the alarm store", () => {
    skippableTest(
      "returns the latest value after reopening, and leaves the log unchanged",
      (skip) =>
        Effect.gen(function*() {
          const layer = yield* makeDisk
          yield* withStorage(layer, ({ keepAlarms, write: save }) =>
            Effect.gen(function*() {
              yield* save([write({ entries: commands(1, 1, 3) })])
              if (keepAlarms === undefined) {
                return skip(
                  "the storage lacks `keepAlarms`: a restart forgets alarms and history, and edited handlers go unnoticed"
                )
              }
              yield* keepAlarms("a long text that is not the last one")
              yield* Effect.all([save([write({ entries: commands(4, 1, 1) })]), keepAlarms("\"ä\" \u0000")], {
                concurrency: "unbounded"
              })
            }))

          const { alarms, log } = yield* load(layer)

          assert.deepStrictEqual([alarms, log.last], ["\"ä\" \u0000", 4])
        })
    )
  })
