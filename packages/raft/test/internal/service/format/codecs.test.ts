import { assert, describe, it } from "@effect/vitest"
import { BigDecimal, DateTime, Effect, Schema, SchemaTransformation } from "effect"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import { Unsupported } from "../../../../src/internal/state/snapshot/unsupported.ts"

const tags = ["Add", "a,b", `"`, "\\", "höher", "", "Add more", "__proto__"]
const Args = Schema.Struct({ args: Schema.Any })
const payload = Schema.Struct({ at: Schema.Date, words: Schema.Array(Schema.String) })
const codecs = Codecs.make({
  state: Schema.Int,
  commands: Object.fromEntries(tags.map((tag) => [tag, { payload }]))
})

describe("a command in the log", () => {
  it.each(tags)("is JSON and round-trips, whatever its name: %j", (tag) => {
    const given = { at: new Date(1), words: [",", "]", `"`] }

    const text = codecs.encodeCommand(tag, given)

    assert.deepStrictEqual(JSON.parse(text), [tag, { at: "1970-01-01T00:00:00.001Z", words: given.words }])
    assert.deepStrictEqual(codecs.decodeCommand(text), [tag, given])
    assert.deepStrictEqual(codecs.decodeCommand(JSON.stringify(JSON.parse(text), null, 2)), [tag, given])
  })

  it("is rejected if a number would decode as a string, or a string as a number", () => {
    const encode = (value: Schema.Codec<unknown, unknown>) => {
      const { encodeCommand } = Codecs.make({
        state: Schema.Int,
        commands: { Put: { payload: Schema.Struct({ value }) } }
      })
      return (given: unknown) => encodeCommand("Put", { value: given })
    }
    const [stringFirst, numberFirst] = [
      encode(Schema.Union([Schema.String, Schema.Number])),
      encode(Schema.Union([Schema.Number, Schema.String]))
    ]

    assert.throws(() => stringFirst(Number.NaN), /not written to the log: .*would lose the value of .* same JSON/)
    assert.throws(() => numberFirst("NaN"), /not written to the log: .*would lose the value of .* same JSON/)
    for (const put of [stringFirst, numberFirst]) {
      for (const given of [1.5, "1.5", ""]) assert.include(put(given), "Put")
    }
  })

  const json = `{"at":"1970-01-01T00:00:00.001Z","words":[]}`

  it.each([
    ["", /JSON/],
    ["{}", /is not a command/],
    [`["Add"]`, /is not a command/],
    [`[1,${json}]`, /without a name/],
    [`["Subtract",${json}]`, /has no command Subtract/],
    [`["Add",{"at":"1970-01-01T00:00:00.001Z"}]`, /words/],
    [`["Add",${json},1]`, /JSON/],
    [`["Add",${json}`, /JSON/],
    [`["Add",${json}}`, /JSON/],
    [`["Add",${json}]]`, /JSON/]
  ])("is rejected if this version cannot decode it: %s", (text, error) => {
    assert.throws(() => codecs.decodeCommand(text), error)
  })

  it("makes nodes wait for a newer version only if one could decode it", () => {
    const Deep = Schema.String.pipe(Schema.decodeTo(
      Schema.String,
      SchemaTransformation.transform<string, string>({
        decode: () => {
          throw new RangeError("Maximum call stack size exceeded")
        },
        encode: (text) => text
      })
    ))
    const codecs = Codecs.make({ state: Schema.Int, commands: { Add: { payload }, Deep: { payload: Deep } } })
    const errorOf = (text: string): unknown => {
      try {
        return codecs.decodeCommand(text)
      } catch (error) {
        return error
      }
    }
    for (const text of [`["Subtract",${json}]`, `["Add",{"words":[]}]`]) {
      assert.instanceOf(errorOf(text), Unsupported)
    }
    for (const text of ["{}", `["Deep",""]`]) assert.notInstanceOf(errorOf(text), Unsupported)
  })
})

describe("a payload that does not round-trip", () => {
  const Picky = Schema.String.pipe(Schema.decodeTo(
    Schema.String,
    SchemaTransformation.transform({
      decode: (text) => {
        if (text === "gone") throw new Error("cannot read this")
        return text
      },
      encode: (text) => text
    })
  ))
  const Tree: Schema.Codec<unknown> = Schema.Struct({ any: Schema.optionalKey(Schema.Any), text: Picky })
  const codecs = Codecs.make({
    state: Schema.Int,
    commands: { Put: { payload: Tree }, Any: { payload: Args }, Pick: { payload: Schema.Struct({ text: Picky }) } }
  })

  it.each([
    ["undefined", "Any", { args: undefined }],
    ["a function", "Any", { args: () => 1 }],
    ["an object whose toJSON returns undefined", "Any", { args: { toJSON: () => undefined } }],
    ["a string that the schema cannot decode", "Put", { text: "gone" }],
    ["a string that the schema transforms", "Pick", { text: "gone" }]
  ])("is rejected before it is written: %s", (_, tag, payload) => {
    assert.throws(() => codecs.encodeCommand(tag, payload), /was not written to the log/)
  })

  it("is rejected if the command is unknown", () => {
    assert.strictEqual(codecs.encodeCommand("Put", { any: [1], text: "here" }), `["Put",{"any":[1],"text":"here"}]`)
    assert.throws(() => codecs.encodeCommand("Nobody", {}), /no command Nobody/)
  })
})

describe("a union whose first member also matches the values of a later one", () => {
  const [Narrow, Wide] = [Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, b: Schema.Int })]
  class Guest extends Schema.Class<Guest>("Guest")(Narrow.fields) {}
  class Member extends Schema.Class<Member>("Member")(Wide.fields) {}
  const codecsOf = (value: Schema.Codec<unknown, unknown>) =>
    Codecs.make({ state: Schema.Int, commands: { Put: { payload: Schema.Struct({ value }) } } })
  const wide = { a: 1, b: 2 }
  const label = Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("none")))

  it.each([
    ["structs", Schema.Union([Narrow, Wide]), wide],
    ["classes", Schema.Union([Guest, Member]), new Member(wide)],
    ["optional fields", Schema.Union([Schema.Struct({ c: Schema.optionalKey(Schema.Int) }), Wide]), wide],
    ["a default value", Schema.Union([Schema.Struct({ ...Narrow.fields, label }), Wide]), wide],
    ["array elements", Schema.Array(Schema.Union([Narrow, Wide])), [{ a: 0 }, wide]]
  ])("rejects a payload whose declared fields the handler would not receive: %s", (_, schema, value) => {
    const { acceptPayload, encodeCommand } = codecsOf(schema)
    assert.throws(() => encodeCommand("Put", { value }), /would lose fields/)
    assert.throws(() => acceptPayload("Put", JSON.parse(JSON.stringify({ value }))), /would lose fields/)
  })

  it.each([
    ["oneOf", Schema.Union([Narrow, Wide], { mode: "oneOf" })],
    ["a check that needs the lost field", Schema.Union([Narrow, Wide]).check(Schema.makeFilter((each) => "b" in each))]
  ])("rejects a payload that nodes could not decode from the log: %s", (_, schema) => {
    const { acceptPayload, encodeCommand } = codecsOf(schema)
    assert.throws(() => encodeCommand("Put", { value: wide }), TypeError)
    assert.throws(() => acceptPayload("Put", { value: wide }), TypeError)
  })

  it("accepts payloads that lose only undeclared fields, and decodes logged commands as before", () => {
    const { decodeCommand, encodeCommand } = codecsOf(Schema.Union([Narrow, Wide]))
    assert.strictEqual(encodeCommand("Put", { value: { a: 1, other: 3 } }), `["Put",{"value":{"a":1}}]`)
    assert.deepStrictEqual(decodeCommand(JSON.stringify(["Put", { value: wide }])), ["Put", { value: { a: 1 } }])
    const reordered = codecsOf(Schema.Union([Wide, Narrow]))
    for (const value of [wide, { a: 1 }]) {
      assert.deepStrictEqual(reordered.decodeCommand(reordered.encodeCommand("Put", { value })), ["Put", { value }])
    }
  })
})

describe("a payload that matches its schema, but whose JSON does not", () => {
  const Item = Schema.Struct({ id: Schema.Int })
  const contact = Schema.NullishOr(Schema.String)
  const Contact = Schema.Struct({ mail: Schema.optionalKey(Schema.String), phone: contact }).check(
    Schema.makeFilter(({ mail, phone }) => (mail === undefined) !== (phone === undefined))
  )

  it.each<readonly [string, Schema.Codec<unknown, unknown>, unknown, unknown]>([
    ["undefined becomes null", Contact, { mail: "a", phone: undefined }, { phone: "1" }],
    [
      "elements differ only in an undeclared field",
      Schema.Array(Item).check(Schema.isUnique()),
      [{ id: 1, note: "a" }, { id: 1, note: "b" }],
      [{ id: 1 }, { id: 2 }]
    ],
    ["two members of oneOf match", Schema.Union([Schema.String, Schema.Date], { mode: "oneOf" }), new Date(0), "a"],
    ["an exponent is out of range", Schema.BigDecimal, BigDecimal.make(1n, 1e9), BigDecimal.make(1n, 2)],
    ["an offset is not a number", Schema.TimeZone, DateTime.zoneMakeOffset(Number.NaN), DateTime.zoneMakeOffset(0)],
    ["an empty struct has no JSON", Schema.Struct({}), () => {}, { any: 1 }]
  ])("is rejected before it is logged: %s", (_, value, undecodable, valid) => {
    const { decodeCommand, encodeCommand } = Codecs.make({
      state: Schema.Int,
      commands: { Put: { payload: Schema.Struct({ value }) } }
    })
    assert.throws(() => encodeCommand("Put", { value: undecodable }), /its schema cannot decode it/)
    assert.deepStrictEqual(decodeCommand(encodeCommand("Put", { value: valid })), ["Put", { value: valid }])
  })
})
