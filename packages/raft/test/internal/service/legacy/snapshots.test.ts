import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"

class Names extends Replicated.Service<Names>()("test/Names", {
  state: Schema.Array(Schema.String),
  commands: {},
  queries: {}
}) {}

/** How often another fiber runs while normalization starts. */
const yieldsWith = Effect.fnUntraced(function*(length: number) {
  const state = Array.from({ length }, (_, at) => `name ${at}`)
  const { abilities = [], agree } = yield* Replicated.describe([Names.toLayer(state, {})]).machine
  let yields = 0
  yield* Effect.forkScoped(Effect.forever(Effect.sync(() => yields++)))
  yield* agree!(abilities)
  return yields
}, Effect.scoped)

it.effect("yields while it normalizes a large state, but rarely for a small one", () =>
  Effect.gen(function*() {
    // Only the first round trip yields. Each further yield could advance the virtual time of an application's test.
    assert.isAtMost(yield* yieldsWith(3), 4)
    assert.isAbove(yield* yieldsWith(50_000), 10)
  }))
