import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as JsonDefaults from "../../../../src/internal/schema/defaults/jsonDefaults.ts"

const id = Schema.BigInt.pipe(Schema.withConstructorDefault(Effect.succeed(7n)))
const Row = Schema.Struct({ id })

class Item extends Schema.TaggedClass<Item>()("Item", { id }) {}

const Action = Schema.Union([Schema.TaggedStruct("Pay", { id }), Schema.TaggedStruct("Refund", { id })])

const cases: ReadonlyArray<readonly [name: string, schema: Schema.Top, given: unknown, expected: unknown]> = [
  ["encodes a default", Row, {}, { id: "7" }],
  ["keeps given and unknown fields", Row, { id: null, other: 1 }, { id: null, other: 1 }],
  ["completes classes in an array", Schema.Array(Item), [{}], [{ _tag: "Item", id: "7" }]],
  ["completes an optional struct", Schema.Struct({ row: Schema.optional(Row) }), { row: {} }, { row: { id: "7" } }],
  ["completes the values of a record", Schema.Record(Schema.String, Row), { a: {} }, { a: { id: "7" } }],
  ["uses a renamed key", Row.pipe(Schema.encodeKeys({ id: "row_id" })), {}, { row_id: "7" }],
  ["selects a member by its tag", Action, { _tag: "Refund" }, { _tag: "Refund", id: "7" }],
  ["never guesses a tag", Action, {}, {}],
  [
    "selects a member by its fields",
    Schema.Union([Row, Schema.Struct({ id, b: Schema.Int })]),
    { b: 1 },
    { b: 1, id: "7" }
  ],
  [
    "prefers the constructor's default to the decoder's",
    Schema.Struct({
      id: Schema.Int.pipe(
        Schema.withDecodingDefaultKey(Effect.succeed(0)),
        Schema.withConstructorDefault(Effect.succeed(1))
      )
    }),
    {},
    { id: 1 }
  ]
]

for (const [name, { ast }, given, expected] of cases) {
  it.effect(name, () => Effect.map(JsonDefaults.apply(ast, given), (json) => assert.deepStrictEqual(json, expected)))
}
