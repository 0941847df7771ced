/** On every path, an object of any kind has the fields that Effect's own codec reads from it. */
import { assert, describe, it } from "@effect/vitest"
import { Exit, Option, Redacted, Schema } from "effect"
import { findInheritedField } from "../../../../src/internal/schema/codec/lossless/ambiguousUnions.ts"
import * as PayloadEncoder from "../../../../src/internal/schema/codec/payloads/payloadEncoder.ts"
import { copyOf } from "../../../../src/internal/schema/values/resultCopy.ts"
import { keyOf } from "../../../../src/internal/service/watch/queryKey.ts"
import * as Normalize from "../../../../src/internal/state/normalize/normalize.ts"

type Codec = Schema.Codec<unknown, unknown>

class Base extends Schema.Class<Base>("Base")({ id: Schema.Int }) {}
class Getter {
  readonly source: unknown
  constructor(x: unknown) {
    this.source = x
  }
  get x() {
    return this.source
  }
}
// @effect-diagnostics overriddenSchemaConstructor:off
class Subclass extends Base {
  readonly x: unknown
  constructor(fields: Base, x: unknown) {
    super(fields)
    this.x = x
  }
}
class Private extends Base {
  readonly #x: unknown
  constructor(fields: Base, x: unknown) {
    super(fields)
    this.#x = x
  }
  get x() {
    return this.#x
  }
}

const kinds: ReadonlyArray<readonly [string, (x: unknown) => object]> = [
  ["a plain field", (x) => ({ x })],
  ["an inherited field", (x) => Object.create({ x })],
  ["a getter", (x) => new Getter(x)],
  ["a private field", (x) => new Private({ id: 1 }, x)],
  ["a field of a subclass", (x) => new Subclass({ id: 1 }, x)],
  ["an extra property", (x) => Object.assign(new Base({ id: 1 }), { x })],
  ["a non-enumerable property", (x) => Object.defineProperty(new Base({ id: 1 }), "x", { value: x })]
]

const fields: ReadonlyArray<readonly [Codec, unknown]> = [
  [Schema.Number, 5],
  [Schema.optional(Schema.String), "a"],
  [Schema.BigIntFromString, 5n],
  [Schema.optionalKey(Schema.Array(Schema.String)), ["a"]],
  [Schema.Union([Schema.String, Schema.Number]), 5],
  [Schema.Option(Schema.Date), Option.some(new Date(0))]
]

const note = Schema.optional(Schema.NullOr(Schema.String))

const byEffect = (schema: Codec, value: unknown) => {
  const json = Schema.toCodecJson(schema)
  return Schema.decodeUnknownSync(json)(Schema.encodeUnknownSync(json)(value))
}
const send = (schema: Codec, value: unknown) => {
  const { decode, encode } = PayloadEncoder.make(schema)
  return decode(encode(value))
}
const store = ({ ast }: Codec, value: unknown, before?: unknown) =>
  Normalize.make(ast)(before, value, { invalid: undefined })
const withNote = (value: object) => Object.assign(value, { note: undefined })

const paths: ReadonlyArray<readonly [string, (schema: Codec, value: object) => unknown]> = [
  ["a state", store],
  ["an unchanged state", (schema, value) => store(schema, value, store(schema, value))],
  ["a payload", send],
  ["a payload with an undefined field", (schema, value) => send(schema, withNote(value))],
  ["an Exit", (schema, value) => Object(send(Schema.Exit(schema, note, note), Exit.succeed(withNote(value)))).value],
  [
    "a failed Exit",
    (schema, value) => Object(send(Schema.Exit(note, schema, note), Exit.fail(withNote(value)))).cause.reasons[0].error
  ],
  [
    "a Redacted",
    (schema, value) => Redacted.value(Object(send(Schema.Redacted(schema), Redacted.make(withNote(value)))))
  ],
  ["a result or watch payload", (schema, value) => byEffect(schema, copyOf(value))]
]

describe.each(kinds)("%s", (_, make) => {
  it.each(paths)("is kept in %s", (_, convert) => {
    for (const [x, value] of fields) {
      const schema = Schema.Struct({ x, note })
      assert.deepStrictEqual(convert(schema, make(value)), byEffect(schema, make(value)))
    }
  })

  it("is rejected if a union would change it", () => {
    const schema = Schema.Struct({ x: Schema.Union([Schema.String, Schema.Number]) })
    for (const convert of [send, store]) assert.throws(() => convert(schema, make(NaN)))
  })

  it("is not dropped by an earlier member of a union", () => {
    const schema = Schema.Union([Schema.Struct({ a: Schema.Int }), Schema.Struct({ a: Schema.Int, x: Schema.Int })])
    for (const convert of [send, store]) {
      try {
        assert.deepStrictEqual(convert(schema, Object.assign(make(5), { a: 1 })), { a: 1, x: 5 })
      } catch (error) {
        assert.include(String(error), "would lose the field x")
      }
    }
  })

  it("distinguishes two watches", () =>
    assert.notStrictEqual(keyOf({ tag: "Get", payload: make(1) }), keyOf({ tag: "Get", payload: make(2) })))

  it("is reported in an initial state if it is inherited", () => {
    const found = findInheritedField(Schema.Array(Schema.Struct({ x: Schema.Int })).ast, [make(1)])
    assert.strictEqual(found, Object.hasOwn(make(1), "x") ? undefined : "0.x")
  })
})

it("a result keeps a subclass of a built-in class", () => {
  for (const Type of [class extends Map {}, class extends Set {}, class extends Date {}, class extends Array {}]) {
    const value = new Type()
    assert.strictEqual(copyOf(value), value)
  }
})
