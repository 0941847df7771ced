import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { load } from "../../src/internal/load.ts"

describe("a module that cannot be loaded", () => {
  it.effect("ends the command with the first line of the cause", () =>
    Effect.gen(function*() {
      const cause = new Error("No such built-in module: node:sqlite\n    at import")
      const { code, sentence } = yield* Effect.flip(load(() => Promise.reject(cause), "stores"))
      const reason = "@effect-raft/stores could not be loaded: No such built-in module: node:sqlite"
      assert.deepStrictEqual([code, sentence], [2, `Nothing was changed: ${reason}`])
    }))
})
