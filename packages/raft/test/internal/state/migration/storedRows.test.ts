/** Stored values that only look like an `Option` or like the entry of a map. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration } from "effect-raft"
import { type Codec, errorOf, layerOf, restore } from "../../../fixtures/MigratedState.ts"

const { Int, Struct } = Schema
const Row = Struct({ n: Int })
const Key = Struct({ n: Int })
const many = <A>(length: number, make: (at: number) => A) => Array.from({ length }, (_, at) => make(at))

const load = (path: string, schema: Codec, field: unknown) => {
  const step = Migration.set(`field${path}.n`, Int, { row: { n: Int } }, ({ n }) => n + 1)
  return restore(layerOf(Schema.NullOr(Struct({ field: schema })), null, [step]), { field }, 4096)
}

it.each<readonly [string, string, Codec, (n: number) => unknown]>([
  ["a variant named Some", "", Schema.TaggedStruct("Some", { n: Int }), (n) => ({ _tag: "Some", n })],
  [
    "a variant named Some, with a value",
    "",
    Schema.TaggedStruct("Some", { value: Key, n: Int }),
    (n) => ({ _tag: "Some", value: { n: 1 }, n })
  ],
  ["a variant named None", "", Schema.TaggedStruct("None", { n: Int }), (n) => ({ _tag: "None", n })],
  ["every element of a triple", "", Schema.Array(Schema.Tuple([Row, Row, Row])), (n) => [[{ n }, { n }, { n }]]],
  [
    "every row of an array that starts with a number",
    "",
    Schema.Array(Schema.Array(Schema.Union([Int, Row]))),
    (n) => [[1, { n }, { n }]]
  ],
  ["pairs in a long array", "", Schema.Array(Schema.Array(Row)), (n) => many(900, () => [{ n }, { n }])],
  [
    "the values of a map, whose own values are arrays of arrays",
    "",
    Schema.ReadonlyMap(Int, Schema.Array(Schema.Array(Row))),
    (n) => [[1, [[{ n }, { n }]]]]
  ],
  [
    "the values of a map with large rows, but not its keys",
    "",
    Schema.ReadonlyMap(Key, Struct({ n: Int, text: Schema.String })),
    (n) => [[{ n: 1 }, { n, text: "x".repeat(200_000) }]]
  ],
  [
    "every value of a record of more than 1,000",
    ".*",
    Schema.Record(Schema.String, Row),
    (n) => Object.fromEntries(many(1100, (at) => [`k${at}`, { n }]))
  ]
])("a step reaches %s", async (_, path, schema, jsonOf) => {
  assert.deepEqual((await load(path, schema, jsonOf(1))).json, { field: jsonOf(2) })
})

it("a step refuses a struct of more than 1,000 fields, instead of editing each of its batches", async () => {
  const field = { ...Object.fromEntries(many(1100, (at) => [`k${at}`, at])), n: 1 }
  assert.include(await errorOf(load("", Schema.Unknown, field)), "a struct has more than 1,000 fields")
})

const { Literal, TaggedStruct, Union } = Schema
const [none, weekly] = [{ _tag: "None" }, { _tag: "Weekly", n: 1 }]
const Weekly = TaggedStruct("Weekly", { n: Int })
const optional = Schema.optional(Int)
const retag = (path: string, tag: string) => Migration.set(path, Literal(tag), {}, () => tag)

it.each<readonly [string, Codec, Migration.Migration, before: object, after: object]>([
  ["renames a variant", TaggedStruct("B", {}), retag(":A._tag", "B"), { _tag: "A" }, { _tag: "B" }],
  [
    "renames a variant with another tag field",
    Struct({ k: Literal("b") }),
    retag(":k=a.k", "b"),
    { k: "a" },
    { k: "b" }
  ],
  [
    "renames the tag field of a variant",
    TaggedStruct("a", {}),
    Migration.rename(":k=a.k", "_tag"),
    { k: "a" },
    { _tag: "a" }
  ],
  [
    "changes a variant, and then renames it",
    TaggedStruct("B", { n: Int }),
    Migration.all([Migration.rename(":A.m", "n"), retag(":A._tag", "B")]),
    { _tag: "A", m: 1 },
    { _tag: "B", n: 1 }
  ],
  ["renames the variant None", TaggedStruct("Never", {}), retag(":None._tag", "Never"), none, { _tag: "Never" }],
  ["renames a variant to None", TaggedStruct("None", {}), retag(":Never._tag", "None"), { _tag: "Never" }, none],
  [
    "gives the variant None its first field",
    TaggedStruct("None", { n: Int }),
    Migration.set(":None.n", Int, { row: { n: optional } }, ({ n }) => n ?? 0),
    none,
    { ...none, n: 0 }
  ],
  ["removes the last field of None", TaggedStruct("None", {}), Migration.remove(":None.n"), { ...none, n: 0 }, none],
  [
    "skips None for an optional result, as on 0.10.0",
    TaggedStruct("None", { n: optional }),
    Migration.set(":None.n", optional, { row: { n: optional } }, ({ n }) => n),
    none,
    none
  ],
  [
    "skips None if the state allows the field's absence, as on 0.10.0",
    TaggedStruct("None", { n: optional }),
    Migration.set(":None.n", Int, {}, () => 1),
    none,
    none
  ],
  [
    "skips None for a required input, as on 0.10.0",
    TaggedStruct("None", { n: optional }),
    Migration.set(":None.n", Int, { row: { n: Int } }, ({ n }) => n),
    none,
    none
  ],
  ["skips an empty Option", Schema.Option(Row), Migration.set("n", Int, {}, () => 1), none, none]
])("a step %s", async (_, variant, step, before, after) => {
  const layer = layerOf(Schema.Array(Union([variant, Weekly])), [], [step])
  assert.deepEqual((await restore(layer, [before, weekly])).json, [after, weekly])
})
