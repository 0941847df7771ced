/** Tests the ways to declare the payload of a command or query. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { result } from "../../../../../../test/fixtures/TestNodes.ts"

const Place = Schema.Struct({ x: Schema.Int, y: Schema.Int })
const Move = Schema.Union([
  Schema.TaggedStruct("By", { steps: Schema.Int }),
  Schema.TaggedStruct("To", { place: Place })
])

class Pawn extends Replicated.Service<Pawn>()("test/Pawn", {
  state: Place,
  commands: {
    Reset: Replicated.command({}),
    Climb: Replicated.command({ success: Schema.Int }),
    Put: Replicated.command({ payload: Place }),
    Move: Replicated.command({ payload: Move, success: Place }),
    Shift: Replicated.command({ payload: { x: Schema.Int }, error: Schema.String })
  },
  queries: {
    IsAt: Replicated.query({ payload: Place, success: Schema.Boolean }),
    Name: Replicated.query({ success: Schema.String })
  }
}) {
  static readonly layer = Pawn.toLayer(
    { x: 0, y: 0 },
    {
      Reset: () => [{ x: 0, y: 0 }, undefined],
      Climb: ({ x, y }) => [{ x, y: y + 1 }, y + 1],
      Put: (_, place) => [place, undefined],
      Move: ({ x, y }, move) => {
        const place = move._tag === "To" ? move.place : { x: x + move.steps, y }
        return [place, place]
      },
      Shift: ({ y }, { x }) => [{ x, y }, undefined],
      IsAt: ({ x, y }, place) => place.x === x && place.y === y,
      Name: () => "pawn"
    }
  )
}

const program = Effect.gen(function*() {
  const pawn = yield* Pawn
  yield* pawn.Put({ x: 2, y: 3 })
  const moved = yield* pawn.Move({ _tag: "By", steps: 5 })
  const climbed = yield* pawn.Climb()
  yield* pawn.Shift({ x: 1 })
  const isThere = yield* pawn.IsAt({ x: 1, y: 4 })
  yield* pawn.Reset()
  return [moved, climbed, isThere, yield* pawn.IsAt({ x: 0, y: 0 }), yield* pawn.Name()]
})

describe("a payload", () => {
  it.effect("can be omitted, or declared as fields or as a schema", () =>
    Effect.gen(function*() {
      const node = Pawn.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
        Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
        Layer.provide(MemoryNetwork.layer())
      )
      const exit = yield* result(Effect.provide(program, node))
      assert.deepStrictEqual(yield* exit, [{ x: 7, y: 3 }, 4, true, true, "pawn"])
    }))
})
