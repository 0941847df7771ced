/** Tests that a node keeps no fields that a node restored from a snapshot would lack. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, HashMap, HashSet, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as SortedMap from "effect-raft/SortedMap"

type Codec = Schema.Codec<unknown, unknown>

const Item = Schema.Struct({ n: Schema.Number, also: Schema.optionalKey(Schema.Number) })
class Box extends Schema.Class<Box>("Box")({ items: Schema.Array(Item) }) {}

const loose = { n: -0, more: 1 }
const exact = { n: -0 }

/** A state schema, a state that a handler may return, and that state without unknown fields. */
const rows: ReadonlyArray<readonly [string, Codec, unknown, unknown]> = [
  ["-0", Schema.Number, -0, -0],
  ["a struct", Item, loose, exact],
  ["a struct in an array", Schema.Array(Item), [exact, loose], [exact, exact]],
  ["a record", Schema.Record(Schema.String, Item), { a: loose, b: exact }, { a: exact, b: exact }],
  ["a tuple", Schema.Tuple([Schema.Number, Item]), [-0, loose], [-0, exact]],
  ["NullOr", Schema.Struct({ x: Schema.NullOr(Schema.Array(Item)) }), { x: [loose], y: 1 }, { x: [exact] }],
  ["a HashMap", Schema.HashMap(Schema.String, Item), HashMap.make(["a", loose]), HashMap.make(["a", exact])],
  ["a HashSet", Schema.HashSet(Item), HashSet.make(loose), HashSet.make(exact)],
  ["a Map", Schema.ReadonlyMap(Schema.String, Item), new Map([["a", loose]]), new Map([["a", exact]])],
  ["a Set", Schema.ReadonlySet(Item), new Set([loose]), new Set([exact])],
  ["a SortedMap", SortedMap.schema(Schema.String, Item), SortedMap.make(["a", loose]), SortedMap.make(["a", exact])],
  ["an Option", Schema.Option(Schema.Array(Item)), Option.some([loose]), Option.some([exact])],
  ["a class", Box, new Box({ items: [loose] }), new Box({ items: [exact] })],
  [
    "a struct with a date",
    Schema.Struct({ at: Schema.Date }),
    { at: new Date(0), more: 1 },
    { at: new Date(0) }
  ]
]

const machineOf = (state: Codec, after: unknown) => {
  class Any extends Replicated.Service<Any>()("test/Any", {
    state: Schema.NullOr(Schema.Struct({ state })),
    commands: { Set: Replicated.command({ payload: {} }) },
    queries: { Get: Replicated.query({ success: Schema.Any }) }
  }) {}
  const command = { position: { term: 1, index: 1 }, payload: Any.encodeCommand("Set", {}) }
  return { ...Any.toLayer(null, { Set: () => [{ state: after }, undefined], Get: (all) => all?.state }), command }
}

describe("a state that a snapshot would change", () => {
  it.effect("is copied only if it has unknown fields, and otherwise keeps its identity", () =>
    Effect.gen(function*() {
      const Wide = Schema.Struct({ n: Schema.Int, pairs: Schema.Array(Schema.Tuple([Schema.Int, Item])) })
      const after = { n: 1, pairs: [[1, exact], [2, exact]] }
      for (const [given, isKept] of [[after, true], [{ ...after, more: 1 }, false]] as const) {
        const { command, machine } = machineOf(Wide, given)
        const { apply, read } = yield* machine
        assert.deepStrictEqual(yield* apply([command]), [undefined])
        const result = yield* read({ tag: "Get", payload: {} }, 1)
        assert.deepStrictEqual(result, after)
        assert.strictEqual(result === given, isKept)
      }
    }))

  it.effect.each(rows)(
    "is stored as it would be restored: %s",
    ([, schema, after, expected]) =>
      Effect.gen(function*() {
        const { command, machine } = machineOf(schema, after)
        const [live, restored] = [yield* machine, yield* machine]
        assert.deepStrictEqual(yield* live.apply([command]), [undefined])
        yield* restored.restore(Stream.fromIterable(yield* Stream.runCollect(yield* live.snapshot)))
        for (const { read } of [live, restored]) {
          assert.deepStrictEqual(yield* read({ tag: "Get", payload: {} }, 1), expected)
        }
      })
  )
})
