import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { ReplayTrace } from "../../../src/internal/machine/replayTrace.ts"

const hashOf = (...chunks: ReadonlyArray<ReadonlyArray<number>>) => {
  const [trace, state] = [new ReplayTrace(), { form: "list", bytes: () => chunks.map((each) => Uint8Array.from(each)) }]
  return trace.hash(trace.observe(state, [["app/List", state]]))
}

it.effect("a service's hash covers all its bytes, however they are split into chunks", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* hashOf([1], [2]), yield* hashOf([1, 2]))
    assert.notDeepEqual(yield* hashOf([1], [2]), yield* hashOf([3], [2]))
  }))
