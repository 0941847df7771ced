import { assert, describe, it } from "@effect/vitest"
import { HashMap, HashSet, Option, Schema, SchemaTransformation } from "effect"
import * as ChunkPlan from "../src/internal/service/snapshot/chunkPlan.ts"
import * as StreamingEncoder from "../src/internal/service/snapshot/streamingEncoder.ts"

const text = (pieces: Iterable<Uint8Array>): string =>
  [...pieces].map((piece) => new TextDecoder().decode(piece)).join("")

const many = <A>(member: (place: number) => A): ReadonlyArray<A> =>
  Array.from({ length: 1000 }, (_, place) => member(place))

const Texts = Schema.HashMap(Schema.Int, Schema.String)
const texts = HashMap.fromIterable(many((place) => [place, `"text" ${place}`] as const))

const Fields = Schema.Struct({
  count: Schema.Int,
  texts: Texts,
  days: Schema.Array(Schema.Date),
  later: Schema.optionalKey(Texts),
  perhaps: Schema.optional(Schema.Array(Schema.Int)),
  ["__proto__"]: Schema.ReadonlySet(Schema.BigInt)
})
const fields = { count: 2, texts, days: many((place) => new Date(place)), ["__proto__"]: new Set([1n]) }

const Class = class Named extends Schema.Class<Named>("Named")({ texts: Texts }) {}

const samples: ReadonlyArray<readonly [what: string, Schema.Codec<unknown, unknown>, value: unknown]> = [
  ["a number", Schema.Int, 3],
  ["null", Schema.NullOr(Texts), null],
  ["an array", Schema.Array(Schema.Option(Schema.Date)), many(() => Option.none())],
  ["an array of nothing", Schema.Array(Schema.Undefined), [undefined, undefined]],
  ["a tuple with a rest", Schema.TupleWithRest(Schema.Tuple([Schema.Int]), [Schema.String]), [1, "a", "b"]],
  ["an array of some", Schema.NonEmptyArray(Schema.Int), many((place) => place)],
  ["a map", Texts, texts],
  ["an empty map", Texts, HashMap.empty()],
  ["a map of Node's", Schema.ReadonlyMap(Schema.String, Texts), new Map([["a", texts], ["", HashMap.empty()]])],
  ["a set", Schema.HashSet(Schema.String), HashSet.fromIterable(many(String))],
  ["a record", Schema.Record(Schema.String, Schema.Int), { a: 1, ["__proto__"]: 2 }],
  ["a struct", Fields, fields],
  ["a struct with all it can have", Fields, { ...fields, later: texts, perhaps: [1] }],
  ["an empty struct", Schema.Struct({}), {}],
  ["a class", Class, new Class({ texts })],
  ["a map with a sentence about it", Texts.check(Schema.makeFilter((map) => HashMap.size(map) > 999)), texts]
]

describe("JSON in pieces", () => {
  it.each(samples)("is together what the schema encodes: %s", (_, schema, value) => {
    const json: unknown = Schema.encodeUnknownSync(Schema.toCodecJson(schema))(value)

    assert.strictEqual(text(StreamingEncoder.make(ChunkPlan.make(schema.ast))(value)), JSON.stringify(json))
  })

  it("comes in pieces of bounded size, and only as much as was asked for is encoded", () => {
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
    const texts = HashMap.fromIterable(Array.from({ length: 20_000 }, (_, place) => [place, "x".repeat(100)] as const))
    const write = StreamingEncoder.make(
      ChunkPlan.make(Schema.Struct({ texts: Schema.HashMap(Schema.Int, Counted) }).ast)
    )

    const pieces = write({ texts })
    const before = encoded
    const first = pieces.next().value
    const after = encoded
    const rest = [...pieces]

    assert.deepStrictEqual([before, encoded], [0, 20_000])
    assert.isTrue(after > 0 && after < 200, `${after}`)
    assert.isTrue([...first === undefined ? [] : [first], ...rest].every((piece) => piece.length < 20_000))
  })
})
