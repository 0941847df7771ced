import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Locks, Part, Replicated, ReplicatedRef } from "../../../../src/index.ts"

class Total extends ReplicatedRef.Service<Total>()("app/Total", { schema: Schema.Int, initial: 0 }) {}

const part = Part.make({ id: "app/Words", provides: Total, open: Effect.never })

/** As in a JavaScript program. */
const unchecked = (value: unknown) => value as never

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
