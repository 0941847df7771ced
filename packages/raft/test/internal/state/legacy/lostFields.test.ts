/** Tests the warnings about fields that the snapshots of older versions drop, and that normalization drops too. */
import { assert, it } from "@effect/vitest"
import { Effect, HashMap, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"

type Codec = Schema.Codec<unknown, unknown>

const { Array: List, Int, NullOr, Struct, Union } = Schema

/** The array makes the legacy rule check each field of a row separately, so that it accepts the row. */
class Derived extends Schema.Class<Derived>("Derived")({ ids: List(Int) }) {
  readonly key = this.ids.join()
}
const user = new Derived({ ids: [1] })
const Row = Struct({ user: NullOr(Derived), to: Union([Struct({ mail: Int }), Struct({ mail: Int, phone: Int })]) })
const [safe, row] = [{ user: null, to: { mail: 1, phone: 2 } }, { user, to: { mail: 1, phone: 2 } }]
const many = Array.from({ length: 200 }, () => safe)

/** The first member drops `b`, but its JSON is longer. */
const Renamed = Union([Struct({ a: Int }).pipe(Schema.encodeKeys({ a: "muchLonger" })), Struct({ a: Int, b: Int })])
const Lists = Struct({ list: Schema.optionalKey(List(Int)) })

const Other = Replicated.Service()("test/Other", { state: Int, commands: {}, queries: {} })

const logOf = Effect.fnUntraced(function*<E>(effect: Effect.Effect<unknown, E>) {
  const lines: Array<string> = []
  yield* Effect.provide(effect, Logs.into(lines))
  return lines.join()
})

/** Stores a value under the legacy rule. Returns the log of a snapshot, and the log of enabling normalization. */
const upgrade = Effect.fnUntraced(function*(schema: Codec, value: unknown, isFirst: boolean) {
  const layer = Replicated.Service()("test/Rows", {
    state: Struct({ value: NullOr(schema) }),
    commands: { Set: Replicated.command({}) },
    queries: {}
  }).toLayer({ value: null }, { Set: () => [{ value }, undefined] })
  const { abilities = [], agree, apply, snapshot } =
    yield* (isFirst ? layer : Replicated.describe([Other.toLayer(0, {}), layer])).machine
  const payload = new TextEncoder().encode(`["${isFirst ? "" : "test/Rows/"}Set",{}]`)
  assert.deepStrictEqual(yield* apply([{ position: { term: 1, index: 1 }, payload }]), [undefined])
  return [yield* logOf(Stream.runDrain(Stream.unwrap(snapshot))), yield* logOf(agree?.(abilities) ?? Effect.void)]
})

it.effect.each<readonly [string, Codec, unknown]>([
  ["value.to.phone", Row, row],
  ["value.*.to.phone", List(Row), [safe, { user, to: { mail: 1 } }]],
  ["value.*.1.to.phone", Schema.HashMap(Int, Row), HashMap.make([7, row])],
  ["value.*.1.*.to.phone", Schema.HashMap(Int, List(Row)), HashMap.make([7, [...many, row]])],
  ["value.*.row.to.phone", Schema.Record(Schema.String, Struct({ row: Row })), { a: { row } }],
  ["value.row.to.phone", Struct({ row: Row, list: List(Int) }), { row, list: [] }],
  ["value.to.b", Struct({ user: Derived, to: Renamed }), { user, to: { a: 1, b: 2 } }],
  ["value.list", Lists, Object.create({ list: [1] })]
])(
  "a snapshot and the start of normalization name the service and the lost field: %#",
  ([path, schema, value]) =>
    Effect.gen(function*() {
      for (const isFirst of [true, false]) {
        for (const log of yield* upgrade(schema, value, isFirst)) {
          assert.include(log, `test/Rows would lose the field ${path},`)
        }
      }
    })
)

it.effect.each<readonly [Codec, unknown]>([
  [List(Row), many],
  [Row, { user, to: { mail: 1 } }],
  [Struct({ ...Row.fields, list: List(Derived) }), { ...safe, list: [user] }],
  [Lists, {}],
  [List(Lists), [Object.create({ list: [1] })]]
])(
  "a state that keeps its fields causes no warning: %#",
  ([schema, value]) => Effect.map(upgrade(schema, value, true), (logs) => assert.deepStrictEqual(logs, ["", ""]))
)
