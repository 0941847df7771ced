import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, Option, Schema, SchemaGetter, SchemaTransformation } from "effect"
import { inspect } from "node:util"
import { isObject } from "../../../../../src/internal/schema/ast/shape.ts"
import * as OrdinaryJson from "../../../../../src/internal/schema/codec/ordinary/ordinaryJson.ts"
import { lossless } from "../../../../../src/internal/schema/codec/parsers/uncheckedCodec.ts"
import * as OrdinaryCopy from "../../../../../src/internal/state/normalize/ordinaryCopy.ts"
import * as RoundTripCheck from "../../../../../src/internal/state/normalize/roundTripCheck.ts"

type Codec = Schema.Codec<unknown, unknown>

const fields = { n: Schema.Number.check(Schema.isLessThan(9)), at: Schema.DateTimeUtc }
class Plain extends Schema.Class<Plain>("Plain")(fields) {}
class Extended extends Plain.extend<Extended>("Extended")({ note: Schema.optionalKey(Schema.String) }) {}
class Resets extends Schema.Class<Resets>("Resets")(fields) {
  override readonly n: number = 1
}
class Tagged extends Schema.TaggedClass<Tagged>()("A", fields) {}
class Nested extends Schema.Class<Nested>("Nested")({
  row: Schema.OptionFromOptionalKey(Plain),
  other: Schema.optionalKey(Plain)
}) {}

const at = DateTime.makeUnsafe(5)
const plain = new Plain({ n: 1, at })
const structs = [1, 10, -0, NaN].flatMap((n) => [{ n, at }, { at, n }, { n, at, note: "a" }, { n, at, [Symbol()]: 1 }])
const inputs: ReadonlyArray<unknown> = [
  [null, undefined, "", "a", "NaN", "1", "\ud800", "1970-01-01T00:00:00.005Z", 0, -0, 1, 1.5, 1e21, NaN, true, 1n],
  [at, DateTime.makeUnsafe(-5), DateTime.makeZonedUnsafe(5, { timeZone: 0 }), new Date(7), new Date(NaN)],
  [new Date(8e15), Object.assign(new Date(7), { note: 1 }), Option.none()],
  [[], ["a"], ["a", at], ["a", at, at], [plain, plain], [undefined], {}, { n: 1 }, { n: undefined }, { n: null }],
  [{ _tag: "B", at }, { _tag: "A", n: 1, at }, new Tagged({ n: 1, at })],
  [new Nested({ row: Option.none() }), new Nested({ row: Option.some(plain), other: plain })],
  structs,
  structs.flatMap((struct) =>
    [new Plain(plain), new Extended(plain), new Resets(plain)].map((row) => Object.assign(row, struct))
  )
].flat()
const rows = [{}, ...[...inputs, ...inputs.map((input) => Option.some(input))].map((field) => ({ field }))]

const asMillis = { toCodecJson: () => Schema.link<Date>()(Schema.Number, SchemaTransformation.dateFromMillis) }

const types: ReadonlyArray<Codec> = [
  Schema.NonEmptyString,
  Schema.Int,
  Schema.Number,
  Schema.Boolean,
  Schema.NumberFromString,
  Schema.Literals(["a", 0, 1, true]),
  Schema.Literals([1n, "1"]),
  Schema.NullOr(Schema.String),
  Schema.Union([Schema.Undefined, Schema.Null, Schema.Date]),
  Schema.Union([Schema.Number, Schema.String]),
  Schema.Union([Schema.Date, Schema.String]),
  Schema.Union([Schema.String, Schema.NonEmptyString], { mode: "oneOf" }),
  Schema.Union([Schema.Struct({ n: Schema.Number }), Schema.Struct(fields)]),
  Schema.Union([Tagged, Schema.TaggedStruct("B", { at: Schema.DateTimeUtc }), Schema.Null]),
  Schema.Date,
  Schema.Date.annotate(asMillis),
  Schema.Date.check(Schema.makeFilter(() => true)).annotate(asMillis),
  Schema.DateTimeUtc,
  Schema.Array(Plain).check(Schema.isMinLength(1)),
  Schema.Tuple([Schema.String, Schema.DateTimeUtc]),
  Schema.Struct(fields),
  Schema.Struct({ n: Schema.optional(Schema.NullOr(Schema.Int)) }),
  Schema.OptionFromNullOr(Plain),
  Plain,
  Plain.check(Schema.makeFilter(({ n }) => n > 1)),
  Extended,
  Resets,
  Nested
]

const fallback = Effect.succeed<unknown>("a")
const wrappers: Readonly<Record<string, (type: Codec) => Schema.Top>> = {
  "no transformation": (type) => type,
  optionalKey: (type) => Schema.optionalKey(type),
  OptionFromNullOr: (type) => Schema.OptionFromNullOr(type),
  OptionFromUndefinedOr: (type) => Schema.OptionFromUndefinedOr(type),
  OptionFromNullishOr: (type) => Schema.OptionFromNullishOr(type),
  OptionFromOptionalKey: (type) => Schema.OptionFromOptionalKey(type),
  OptionFromOptional: (type) => Schema.OptionFromOptional(type),
  "a checked Option": (type) => Schema.OptionFromNullOr(type).check(Schema.makeFilter((each) => Option.isSome(each))),
  withDecodingDefault: (type) => type.pipe(Schema.withDecodingDefault(fallback)),
  withDecodingDefaultKey: (type) => type.pipe(Schema.withDecodingDefaultKey(fallback)),
  withDecodingDefaultType: (type) => type.pipe(Schema.withDecodingDefaultType(fallback)),
  withDecodingDefaultTypeKey: (type) => type.pipe(Schema.withDecodingDefaultTypeKey(fallback)),
  "a default that is omitted, or not": (type) =>
    type.pipe(Schema.withDecodingDefault(fallback, { encodingStrategy: type === Plain ? "passthrough" : "omit" })),
  "a default with an encoded side of its own": (type) =>
    Schema.optionalKey<Codec>(Schema.Number).pipe(
      Schema.decodeTo(type, { decode: SchemaGetter.withDefault(fallback), encode: SchemaGetter.passthrough() })
    )
}

/** Unlike a deep comparison, the text includes the order of fields. */
const show = (value: unknown) => inspect(value, { depth: null, customInspect: false })

const objectsIn = (value: unknown): ReadonlyArray<object> =>
  isObject(value) && value !== Option.none() ? [value, ...Object.values(value).flatMap(objectsIn)] : []

const declined = () => undefined

describe.each(Object.entries(wrappers))("a field with %s", (_, wrap) => {
  it("is copied only to what its round trip returns, and shares no object", () => {
    let copied = 0
    for (const [index, type] of types.entries()) {
      const { ast } = Schema.Struct({ field: wrap(type) })
      const [copyOf, roundTrip] = [OrdinaryCopy.copierOf(ast), RoundTripCheck.make(ast)]
      for (const row of rows) {
        const [copy, findings] = [copyOf?.(row), { invalid: undefined }]
        if (copy === undefined) continue
        copied++
        assert.strictEqual(show(copy), show(roundTrip(undefined, row, findings)), `type ${index}`)
        assert.isUndefined(findings.invalid)
        const [old, fresh] = [new Set(objectsIn(row)), objectsIn(copy)]
        assert.strictEqual(new Set([...old, ...fresh]).size, old.size + fresh.length)
      }
    }
    assert.isAbove(copied, 0)
  })

  it("is encoded only to the JSON of its schema", () => {
    let encoded = 0
    for (const [index, type] of types.entries()) {
      const { ast } = Schema.Struct({ field: wrap(type), at: Schema.DateTimeUtc })
      const [shortcut, { encode }] = [OrdinaryJson.encoder(ast, declined), lossless(Schema.make<Codec>(ast))]
      for (const row of rows) {
        const json = shortcut({ ...row, at })
        if (json === undefined) continue
        encoded++
        assert.strictEqual(show(json), show(encode({ ...row, at })), `type ${index}`)
      }
    }
    assert.isAbove(encoded, 0)
  })
})

it("takes both shortcuts for class rows with dates, options and defaults", () => {
  const { ast } = Schema.Struct({
    row: Schema.OptionFromNullOr(Nested),
    tags: Schema.Array(Schema.String).pipe(Schema.withDecodingDefault(Effect.succeed([]))),
    paid: Schema.NullOr(Schema.DateTimeUtc).pipe(Schema.withDecodingDefaultKey(Effect.succeed(null)))
  })
  for (const row of [Option.none(), Option.some(new Nested({ row: Option.some(plain) }))]) {
    for (const paid of [null, at]) {
      assert.isDefined(OrdinaryCopy.copierOf(ast)?.({ row, tags: ["a"], paid }))
      assert.isDefined(OrdinaryJson.encoder(ast, declined)({ row, tags: ["a"], paid }))
    }
  }
})

it("rejects a value that a hand-written Option or default would restore as another", () => {
  const option = Schema.String.pipe(Schema.decodeTo(Schema.Option(Schema.String), {
    decode: SchemaGetter.transform((text: string) => text === "" ? Option.none<string>() : Option.some(text)),
    encode: SchemaGetter.transform((text: Option.Option<string>) => Option.getOrElse(text, () => ""))
  }))
  const withDefault = Schema.optionalKey(Schema.String).pipe(Schema.decodeTo(Schema.String, {
    decode: SchemaGetter.transformOptionalEffect((text: Option.Option<string>) =>
      Effect.succeedSome(Option.getOrElse(text, () => "") || "untitled")
    ),
    encode: SchemaGetter.passthrough()
  }))
  const accept = (type: Schema.Top, field: unknown) =>
    OrdinaryCopy.make(Schema.Struct({ field: type }).ast)(undefined, { field }, { invalid: undefined })
  assert.throws(() => accept(option, Option.some("")), /would be restored/)
  assert.throws(() => accept(withDefault, ""), /would be restored/)
})

it("formats the dates from 1970 to 9999 as toISOString does", () => {
  const [encode, end] = [OrdinaryJson.encoder(Schema.Date.ast, declined), Date.UTC(10_000)]
  const random = Array.from({ length: 5000 }, () => Math.ceil(Math.random() * (end - 1)))
  for (const millis of [1, 86_399_999, 86_400_000, Date.UTC(2000, 1, 29), end - 1, ...random]) {
    assert.strictEqual(encode(new Date(millis)), new Date(millis).toISOString())
  }
})
