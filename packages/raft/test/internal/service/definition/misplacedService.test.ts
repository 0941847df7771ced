import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Locks, Part, Replicated, ReplicatedRef } from "../../../../src/index.ts"

class Total extends ReplicatedRef.Service<Total>()("app/Total", { schema: Schema.Int, initial: 0 }) {}

const part = Part.make({ id: "app/Words", provides: Total, open: Effect.never })

/** As in a JavaScript program. */
const unchecked = (value: unknown) => value as never

it.effect.each(
  [
    ["a service's layer", Total.layer, "app/Total"],
    ["a service's class", Total, "app/Total"],
    ["a part", part, "app/Words"],
    ["a retired service", Replicated.retired("app/Old"), "app/Old"]
  ] as const
)("providing %s as a Layer names the remedy", ([, service, id]) =>
  Effect.gen(function*() {
    const layer: Layer.Layer<never> = unchecked(service)
    for (const provided of [layer, Layer.provide(Layer.empty, layer), Layer.mergeAll(Layer.empty, layer)]) {
      const exit = String(yield* Effect.exit(Effect.provide(Effect.void, provided)))
      assert.include(exit, `${id} is a service and not a Layer`)
      assert.include(exit, "RaftNode.serve([Counter.layer])")
    }
  }))

it.each([
  ["the class of app/Total", Total],
  ["an ordinary Layer", Layer.empty],
  ["another function", Part.make]
])("a list with %s names the remedy, with and without parts", (found, value) => {
  for (const other of [Locks.layer, part]) {
    const node = () => Replicated.node([other, unchecked(value)], { id: "n1" })
    assert.throws(node, new RegExp(`as in RaftNode.serve.*, but its list has ${found}`))
  }
})
