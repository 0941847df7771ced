import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import { fit } from "../../../src/internal/lifecycle/sizeLimits.ts"
import { defaults } from "../../../src/RaftConfig.ts"

it.effect("a node lowers its limits to those of its transport and storage, and logs which one is lower", () => {
  const lines: Array<string> = []
  return Effect.gen(function*() {
    const fitted = Effect.fnUntraced(function*(sendable: number, storable: number) {
      const limits = yield* fit(defaults, { maxEntryBytes: sendable }, { maxEntryBytes: storable })
      const { maxCommandBytes, maxEntriesPerMessage, maxMessageBytes, snapshotChunkBytes } = limits
      return [maxCommandBytes, maxMessageBytes, maxEntriesPerMessage, snapshotChunkBytes]
    })
    assert.deepStrictEqual(yield* fit(defaults, {}, {}), defaults)
    assert.deepStrictEqual(lines, [])
    assert.deepStrictEqual(yield* fitted(2000, 3000), [2000, 1000, 50, 2000])
    assert.deepStrictEqual(yield* fitted(4000, 2000), [2000, 1000, 50, 4000])
    assert.deepStrictEqual(yield* fitted(0, 1000), [1, 1, 1, 1])
    const sources = lines.map((line) => /that is the (transport's limit|storage's limit)/.exec(line)?.[1])
    assert.deepStrictEqual(sources, ["transport's limit", "storage's limit", "transport's limit"])
  }).pipe(Effect.provide(Logs.into(lines)))
})
