import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"

/** The capabilities that a node with this state supports, but does not request. */
const unrequested = <A>(state: Schema.Codec<A, unknown>, initial: A) => {
  class Any extends Replicated.Service<Any>()("test/Any", { state, commands: {}, queries: {} }) {}
  return Effect.map(
    Replicated.describe([Any.toLayer(initial, {})]).machine,
    ({ abilities = [] }) => abilities.filter((name) => name.startsWith("-"))
  )
}

it.effect("requests the capabilities that slow a restart on 0.5.0 only if a state needs them", () =>
  Effect.gen(function*() {
    const [stable, tags] = ["-effect-raft/stable-states", "-effect-raft/encoded-tags"]
    const omitted = Schema.Union(["A", "B"].map((tag) => Schema.Struct({ _tag: Schema.tagDefaultOmit(tag) })))
    assert.deepStrictEqual(yield* unrequested(Schema.Array(Schema.Date), []), [stable, tags])
    assert.deepStrictEqual(yield* unrequested(Schema.Array(omitted), []), [stable])
    assert.deepStrictEqual(yield* unrequested(Schema.Trim, " a "), [tags])
  }))
