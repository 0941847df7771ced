import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, HashMap, Option, Schema } from "effect"
import * as CompiledParsers from "../../../../../src/internal/schema/codec/parsers/compiledParsers.ts"
import * as Normalize from "../../../../../src/internal/state/normalize/normalize.ts"

/** Matches the stack frame of JIT-compiled code. */
const generated = /eval at .*SchemaJITCompiler/

/** A schema, and whether its last check ran in compiled code. */
const watched = () => {
  const seen: Array<string> = []
  const schema = Schema.String.check(Schema.makeFilter(() => {
    seen.push(new Error().stack ?? "")
    return true
  }))
  return { schema: Schema.Struct({ text: schema }), isCompiled: () => generated.test(seen.at(-1) ?? "") }
}

/** Waits until every earlier import of the compiler has resolved. */
const compiled = Effect.promise(async () => {
  await import("effect/schema/SchemaJITCompiler")
  await new Promise((resolve) => setImmediate(resolve))
})

const Payload = Schema.toCodecJson(Schema.Struct({
  name: Schema.String.check(Schema.isNonEmpty()),
  amount: Schema.Int,
  note: Schema.optionalKey(Schema.String),
  kind: Schema.Union([Schema.Literal("a"), Schema.Struct({ deep: Schema.Array(Schema.Boolean) })]),
  at: Schema.DateTimeUtc,
  bytes: Schema.Uint8Array,
  marks: Schema.HashMap(Schema.String, Schema.Option(Schema.BigInt))
}))

const payload: typeof Payload.Type = {
  name: "höher",
  amount: 1,
  kind: { deep: [true] },
  at: DateTime.makeUnsafe(0),
  bytes: Uint8Array.of(1, 2),
  marks: HashMap.make(["a", Option.some(1n)])
}

/** The result of a function, or the message of its error. */
const resultOf = (parse: (input: unknown) => unknown, input: unknown): unknown => {
  try {
    return parse(input)
  } catch (error) {
    return String(error)
  }
}

describe("schema decoders and encoders", () => {
  it.effect("are compiled once the compiler is loaded, even if they were created before", () =>
    Effect.gen(function*() {
      const { isCompiled, schema } = watched()
      const [decode, encode] = [CompiledParsers.decoder(schema), CompiledParsers.encoder(schema)]
      assert.deepStrictEqual(decode({ text: "early" }), { text: "early" })
      yield* compiled

      assert.deepStrictEqual(decode({ text: "a" }), { text: "a" })
      assert.isTrue(isCompiled())
      assert.deepStrictEqual(encode({ text: "a" }), { text: "a" })
      assert.isTrue(isCompiled())
    }))

  it.effect("give the same results and errors as Effect's own, compiled or not", () =>
    Effect.gen(function*() {
      const json: unknown = Schema.encodeUnknownSync(Payload)(payload)
      const inputs = [json, payload, null, "text", {}, { ...payload, amount: 1.5 }, { ...payload, name: "", more: 1 }]
        .concat(
          ["name", "amount", "kind", "at", "bytes", "marks"].map((name) => Object.assign({}, json, { [name]: 0 }))
        )
      const decoded = inputs.map((input) => resultOf(Schema.decodeUnknownSync(Payload), input))
      const encoded = inputs.map((input) => resultOf(Schema.encodeUnknownSync(Payload), input))
      const [decode, encode] = [CompiledParsers.decoder(Payload), CompiledParsers.encoder(Payload)]
      for (const wait of [Effect.void, compiled]) {
        yield* wait
        assert.deepStrictEqual(inputs.map((input) => resultOf(decode, input)), decoded)
        assert.deepStrictEqual(inputs.map((input) => resultOf(encode, input)), encoded)
      }
      assert.throws(() => decode(null), Schema.SchemaError)
    }))
})

it.effect("the constructor of a state's class is compiled, with the same instances and errors", () =>
  Effect.gen(function*() {
    const define = () => {
      const { isCompiled, schema } = watched()
      class Row extends Schema.Class<Row>("Row")({
        ...schema.fields,
        at: Schema.DateTimeUtc,
        count: Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(1))),
        note: Schema.optionalKey(Schema.String)
      }) {}
      // Most inputs are invalid on purpose.
      return { Row, isCompiled, construct: (input: unknown) => Object.entries(new Row(input as Row)) }
    }
    const [plain, stored] = [define(), define()]
    Normalize.make(stored.Row.ast)
    yield* compiled
    const valid = { at: DateTime.makeUnsafe(5), text: "a" }
    for (const change of [
      { count: 0.5 },
      { at: 5 },
      { text: undefined },
      { note: undefined },
      { count: undefined },
      { extra: 1, note: "b" },
      {}
    ]) {
      const input = { ...change, ...valid, ...change }
      assert.deepStrictEqual(resultOf(stored.construct, input), resultOf(plain.construct, input))
    }
    assert.deepStrictEqual([plain.isCompiled(), stored.isCompiled()], [false, true])
  }))
