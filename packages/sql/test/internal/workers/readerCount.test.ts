import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import * as ReaderCount from "../../../src/internal/workers/readerCount.ts"

const countOf = (option: number | undefined, env: Record<string, string>) =>
  Effect.provideService(ReaderCount.of(option), ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env }))

it.effect("the option overrides the variable, which overrides the default", () =>
  Effect.gen(function*() {
    assert.strictEqual(yield* countOf(1, { RAFT_SQL_READERS: "7" }), 1)
    assert.strictEqual(yield* countOf(undefined, { RAFT_SQL_READERS: "7" }), 7)
    assert.oneOf(yield* countOf(undefined, {}), [2, 3, 4])
  }))

it.effect.each(
  [
    ["readers is 0", 0, {}],
    ["readers is 1.5", 1.5, {}],
    ["must be a whole number above 0", undefined, { RAFT_SQL_READERS: "0" }],
    ["use RAFT_SQL_READERS", undefined, { RAFT_SQL_READER: "1" }]
  ] as const
)("an invalid setting is reported: %s", ([message, option, env]) =>
  Effect.map(
    Effect.catchDefect(countOf(option, env), Effect.succeed),
    (defect) => assert.include(String(defect), message)
  ))
