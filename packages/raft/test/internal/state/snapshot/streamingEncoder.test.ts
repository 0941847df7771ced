import { assert, describe, it } from "@effect/vitest"
import { HashMap, HashSet, Option, Schema, SchemaTransformation } from "effect"
import * as ChunkPlan from "../../../../src/internal/state/snapshot/chunkPlan.ts"
import * as StreamingEncoder from "../../../../src/internal/state/snapshot/streamingEncoder.ts"

const text = (chunks: Iterable<Uint8Array>): string =>
  [...chunks].map((chunk) => new TextDecoder().decode(chunk)).join("")

const many = <A>(element: (i: number) => A): ReadonlyArray<A> => Array.from({ length: 1000 }, (_, i) => element(i))

const Strings = Schema.HashMap(Schema.Int, Schema.String)
const strings = HashMap.fromIterable(many((i) => [i, `"text" ${i}`] as const))

const Fields = Schema.Struct({
  count: Schema.Int,
  strings: Strings,
  days: Schema.Array(Schema.Date),
  later: Schema.optionalKey(Strings),
  maybe: Schema.optional(Schema.Array(Schema.Int)),
  ["__proto__"]: Schema.ReadonlySet(Schema.BigInt)
})
const fields = { count: 2, strings, days: many((i) => new Date(i)), ["__proto__"]: new Set([1n]) }

const Class = class Named extends Schema.Class<Named>("Named")({ strings: Strings }) {}

const samples: ReadonlyArray<readonly [what: string, Schema.Codec<unknown, unknown>, value: unknown]> = [
  ["a number", Schema.Int, 3],
  ["null", Schema.NullOr(Strings), null],
  ["an array", Schema.Array(Schema.Option(Schema.Date)), many(() => Option.none())],
  ["an array of undefined", Schema.Array(Schema.Undefined), [undefined, undefined]],
  ["a tuple with a rest element", Schema.TupleWithRest(Schema.Tuple([Schema.Int]), [Schema.String]), [1, "a", "b"]],
  ["a non-empty array", Schema.NonEmptyArray(Schema.Int), many((i) => i)],
  ["a map", Strings, strings],
  ["an empty map", Strings, HashMap.empty()],
  ["a native Map", Schema.ReadonlyMap(Schema.String, Strings), new Map([["a", strings], ["", HashMap.empty()]])],
  ["a set", Schema.HashSet(Schema.String), HashSet.fromIterable(many(String))],
  ["a record", Schema.Record(Schema.String, Schema.Int), { a: 1, ["__proto__"]: 2 }],
  ["a struct", Fields, fields],
  ["a struct with all optional fields", Fields, { ...fields, later: strings, maybe: [1] }],
  ["an empty struct", Schema.Struct({}), {}],
  ["a class", Class, new Class({ strings })],
  ["a map with a filter", Strings.check(Schema.makeFilter((map) => HashMap.size(map) > 999)), strings]
]

describe("chunked JSON", () => {
  it.each(samples)("concatenates to the schema's encoding: %s", (_, schema, value) => {
    const json: unknown = Schema.encodeUnknownSync(Schema.toCodecJson(schema))(value)

    assert.strictEqual(text(StreamingEncoder.make(ChunkPlan.make(schema.ast))(value)), JSON.stringify(json))
  })

  it("keeps the fields of a later union member in a struct that also has a collection", () => {
    const members = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]
    const Row = Schema.Struct({ list: Schema.Array(Schema.Int), union: Schema.Union(members) })
    const row = { list: [1], union: { a: 1, b: 2 } }
    const rows = [row, { ...row, list: many((i) => i) }]
    for (const [{ ast }, value] of [[Row, row], [Schema.Array(Row), rows]] as const) {
      assert.strictEqual(text(StreamingEncoder.make(ChunkPlan.make(ast))(value)), JSON.stringify(value))
    }
  })

  it("has chunks of bounded size, and is encoded lazily", () => {
    let encoded = 0
    const Counted = Schema.String.pipe(Schema.decodeTo(
      Schema.String,
      SchemaTransformation.transform({
        decode: (each: string) => each,
        encode: (each: string) => {
          encoded++
          return each
        }
      })
    ))
    const strings = HashMap.fromIterable(Array.from({ length: 20_000 }, (_, i) => [i, "x".repeat(100)] as const))
    const write = StreamingEncoder.make(
      ChunkPlan.make(Schema.Struct({ strings: Schema.HashMap(Schema.Int, Counted) }).ast)
    )

    const chunks = write({ strings })
    const before = encoded
    const first = chunks.next().value
    const after = encoded
    const rest = [...chunks]

    assert.deepStrictEqual([before, encoded], [0, 20_000])
    assert.isTrue(after > 0 && after < 200, `${after}`)
    assert.isTrue([...first === undefined ? [] : [first], ...rest].every((chunk) => chunk.length < 20_000))
  })
})
