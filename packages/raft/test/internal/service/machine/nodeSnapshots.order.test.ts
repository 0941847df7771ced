import { assert, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Replicated } from "effect-raft"
import * as Text from "effect-raft/shared/Text"
import { withRequired } from "../../../../src/internal/hosting/serviceNode.ts"

const layerOf = (id: string) =>
  Replicated.Service()(id, { state: Schema.Int, commands: {}, queries: {} }).toLayer(0, {})
const [first, second] = [layerOf("app/First"), layerOf("app/Second")]

it.effect.each([
  { layers: [first, second], isAdvised: true },
  { layers: withRequired([first], second), isAdvised: false }
])(
  "advises another order only if the application lists several services ($isAdvised)",
  ({ isAdvised, layers }) =>
    Effect.gen(function*() {
      const machine = yield* Replicated.describe(layers).machine
      const restoring = machine.restore(Stream.succeed(Text.encode(`"text"`)))
      const message = yield* Effect.catchDefect(Effect.as(restoring, ""), (defect) => Effect.succeed(String(defect)))
      assert.include(message, "does not match the state schema")
      assert.strictEqual(message.includes("original order"), isAdvised)
    })
)
