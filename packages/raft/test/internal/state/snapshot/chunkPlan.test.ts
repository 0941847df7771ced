import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import * as Table from "effect-raft/Table"
import * as StateHash from "../../../../src/internal/state/hash/stateHash.ts"
import * as ChunkPlan from "../../../../src/internal/state/snapshot/chunkPlan.ts"
import { JsonScanner } from "../../../../src/internal/state/snapshot/jsonScanner.ts"
import * as StreamingDecoder from "../../../../src/internal/state/snapshot/streamingDecoder.ts"
import * as StreamingEncoder from "../../../../src/internal/state/snapshot/streamingEncoder.ts"

type Codec = Schema.Codec<unknown, unknown>

const { Int, Literal, Struct, Union } = Schema

let visits = 0
class Details extends Schema.Class<Details>("Details")({
  created: Schema.OptionFromNullOr(Schema.DateTimeZoned),
  limits: Schema.Array(Schema.Duration),
  price: Schema.NullOr(Schema.BigDecimal),
  status: Schema.Literals(["open", "paid"]),
  weight: Schema.Number
}) {}
const Row = Struct({
  text: Schema.String.check(Schema.makeFilter(() => ++visits > 0)),
  details: Schema.optional(Details)
})
const Rows = Table.schema(Int, Row, { indexes: { text: (row) => [row.text] } })
const tableOf = (length: number) =>
  Table.fromIterable(Rows, Array.from({ length }, (_, n) => [n, { text: `\\"],"kind":1}${n}\\`.repeat(4) }] as const))
const [rows, few] = [tableOf(1500), tableOf(2)]

class Shop extends Schema.TaggedClass<Shop>()("Shop", { rows: Rows }) {}
const shop = new Shop({ rows })

const tagLast = (value: Codec) => Union([Struct({ value: Int, kind: Literal(1) }), Struct({ value, kind: Literal(2) })])
const withDefault = (value: Codec) => Struct({ value: Schema.withDecodingDefault<Codec>(Effect.succeed(few))(value) })

const defaults = {
  withDecodingDefault: Rows.pipe(Schema.withDecodingDefault<Codec>(Effect.succeed(few))),
  withDecodingDefaultKey: Rows.pipe(Schema.withDecodingDefaultKey<Codec>(Effect.succeed(few))),
  withDecodingDefaultType: Rows.pipe(Schema.withDecodingDefaultType(Effect.succeed(few))),
  withDecodingDefaultTypeKey: Rows.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed(few)))
}

const options = Object.entries({
  OptionFromNullOr: Schema.OptionFromNullOr(Rows),
  OptionFromUndefinedOr: Schema.OptionFromUndefinedOr(Rows),
  OptionFromNullishOr: Schema.OptionFromNullishOr(Rows),
  OptionFromOptionalKey: Schema.OptionFromOptionalKey(Rows),
  OptionFromOptional: Schema.OptionFromOptional(Rows),
  OptionFromOptionalNullOr: Schema.OptionFromOptionalNullOr(Rows)
})

const samples: ReadonlyArray<readonly [what: string, Codec, state: unknown]> = [
  ["a class", Shop, shop],
  ["a union of classes", Union([Schema.Null, Schema.TaggedStruct("Closed", {}), Shop]), shop],
  ["nested unions whose tags come last", tagLast(tagLast(Rows)), { value: { value: rows, kind: 2 }, kind: 2 }],
  ["an array in such a union", tagLast(Schema.Array(Shop)), { value: [shop], kind: 2 }],
  ["an Option", Schema.Option(Rows), Option.some(rows)],
  ...options.map(([name, field]) =>
    [name, Struct({ none: field, some: field }), { none: Option.none(), some: Option.some(rows) }] as const
  ),
  ["a record with checked keys", Schema.Record(Schema.NonEmptyString, Rows), { few, rows }],
  ["an optional class", Struct({ shop: Schema.optional(Schema.NullOr(Shop)) }), { shop }],
  ["a class with an optional key", Struct({ shop: Schema.optionalKey(Shop) }), { shop }],
  ...Object.entries(defaults).map(([name, field]) => [name, Struct({ rows: field }), { rows }] as const),
  ["a class with a default", withDefault(Shop), { value: shop }],
  [
    "a class with a decoded default",
    Struct({ shop: Shop.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed(shop))) }),
    { shop }
  ],
  ["an Option with a default", withDefault(Schema.Option(Rows)), { value: Option.some(rows) }],
  ["a union with a default", withDefault(tagLast(Rows)), { value: { value: rows, kind: 2 } }]
]

/** Runs a generator to its end, and asserts that no step visits many rows. */
const inSmallSteps = <A, R>(steps: Generator<A, R, void>, onStep: (value: A) => unknown = () => {}): R => {
  for (;;) {
    visits = 0
    const step = steps.next()
    assert.isBelow(visits, 1000)
    if (step.done === true) return step.value
    onStep(step.value)
  }
}

const jsonOf = (schema: Codec, state: unknown) => JSON.stringify(Schema.encodeSync(Schema.toCodecJson(schema))(state))

const restore = ({ ast }: Codec, json: string, chunkBytes = 4096): unknown => {
  const [source, bytes] = [new JsonScanner(), Buffer.from(json)]
  let offset = 0
  return inSmallSteps(StreamingDecoder.read(ChunkPlan.make(ast, "checked"), source), (request) => {
    if (request === "more") {
      source.push(offset < bytes.length ? bytes.subarray(offset, offset += chunkBytes) : undefined)
    }
  })
}

describe("a wrapped table", () => {
  it.each(samples)("is written, restored and hashed in small steps: %s", (_, schema, state) => {
    const [json, parts] = [jsonOf(schema, state), new Array<string>()]
    inSmallSteps(StreamingEncoder.write(ChunkPlan.make(schema.ast, "checked"), state), (part) => parts.push(part))
    inSmallSteps(StateHash.make(schema.ast)(state))

    assert.isTrue(parts.join("") === json)
    assert.isTrue(jsonOf(schema, restore(schema, json)) === json)
  })

  it("is restored wherever the chunks end, and is rejected if its snapshot is truncated", () => {
    const schema = tagLast(tagLast(Rows))
    const json = jsonOf(schema, { value: { value: few, kind: 2 }, kind: 2 })
    for (let length = 1; length < json.length; length += length < 10 ? 1 : 7) {
      assert.strictEqual(jsonOf(schema, restore(schema, json, length)), json)
      assert.throws(() => restore(schema, json.slice(0, length), 5), SyntaxError)
    }
  })

  it("takes its default if the snapshot lacks it", () => {
    for (const field of Object.values(defaults)) {
      assert.deepStrictEqual([...Object(restore(Struct({ rows: field }), "{}")).rows], [...few])
    }
    assert.deepStrictEqual([...Object(restore(withDefault(Rows), `{"value":null}`)).value], [...few])
  })

  it("may be absent from the stored member of a union, unless the tag is unknown", () => {
    assert.deepStrictEqual(restore(Schema.Option(Rows), `{"_tag":"None"}`), Option.none())
    assert.deepStrictEqual(restore(tagLast(Rows), `{"value":7,"kind":1}`), { value: 7, kind: 1 })
    assert.throws(() => restore(tagLast(Rows), `{"value":[],"kind":3}`), /kind/)
  })

  it("is restored as None from a null that could also mean undefined", () => {
    const schema = Struct({ rows: Schema.optional(Schema.OptionFromNullOr(Rows)) })
    assert.deepStrictEqual(restore(schema, `{"rows":null}`), { rows: Option.none() })
  })

  it("is restored under a record key that fails its check", () => {
    const schema = Schema.Record(Schema.NonEmptyString, Rows)
    for (const table of [few, rows]) {
      const json = [...StreamingEncoder.write(ChunkPlan.make(schema.ast, "checked"), { "": table })].join("")
      assert.strictEqual(Object(restore(schema, json))[""].size, table.size)
    }
  })

  it("is rejected beside an unknown field, so that a rename loses no rows", () => {
    class Only extends Schema.Class<Only>("Only")({ value: Rows }) {}
    for (const schema of [Only, withDefault(Rows)]) {
      assert.throws(() => restore(schema, `{"old":[],"value":[]}`), /unexpected key "old"/)
    }
  })
})
