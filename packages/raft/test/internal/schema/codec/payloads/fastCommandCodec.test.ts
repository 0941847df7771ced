/** Compares the generated codec with `JSON`, on random payloads and corrupted strings. */
import { assert, describe, it } from "@effect/vitest"
import { Schema } from "effect"
import * as Text from "effect-raft/shared/Text"
import { SeededRandom } from "../../../../../../../test/fixtures/SeededRandom.ts"
import * as FastCommandCodec from "../../../../../src/internal/schema/codec/payloads/fastCommandCodec.ts"
import * as Codecs from "../../../../../src/internal/service/format/codecs.ts"

const names = ["by", "a", "constructor", "toString", "ä\u2028", "\"", "a b", "1a", "", "$"]
const numbers = [0, -0, 1, -1, 10, 1.5, -2.25, 1e21, 5e-324, 2 ** 53 - 1, -(2 ** 53) + 1, 999_999_999_999_999, 1e15]
const fragments = ["0", "-", ",", "}", " ", "e1", ".5", "null", "\"1\"", "[", "00"]

const head = "[\"Add\","

const randomCase = (seed: number) => {
  const random = new SeededRandom(seed)
  const pick = <A>(all: ReadonlyArray<A>): A => all[random.between(0, all.length)]!
  const fields = Array.from({ length: random.between(1, 4) }, () => [pick(names), random.between(0, 3)] as const)
  const schema = Schema.Struct(
    Object.fromEntries(fields.map(([name, kind]) => [name, [Schema.Int, Schema.Finite, Schema.Boolean][kind]!]))
  )
  const valueOf = (kind: number) =>
    kind === 2 ? random.between(0, 2) === 1 : kind === 1 ? pick(numbers) : pick(numbers.filter(Number.isSafeInteger))
  const payload = Object.fromEntries(fields.map(([name, kind]) => [name, valueOf(kind)]))
  return { random, payload, pick, schema }
}

describe("payloads of numbers and booleans", () => {
  it("encode to the same string as JSON, and round-trip", () => {
    for (let seed = 1; seed <= 1000; seed++) {
      const { payload, schema } = randomCase(seed)
      const plain = FastCommandCodec.make(head, schema) ?? assert.fail("these are plain fields")
      const text = JSON.stringify(["Add", payload])
      assert.strictEqual(plain.write(payload), text)
      const bytes = Text.encode(`\u0001${text}\u0001`)
      const read = plain.read(bytes, 1, bytes.length - 1)
      assert.deepStrictEqual(["Add", read ?? JSON.parse(text)[1]], JSON.parse(text), text)
      assert.strictEqual(read !== undefined, Object.values(payload).every(isShort), text)
    }
  })

  it("from a client are written to the log with the values of their JSON", () => {
    for (let seed = 1; seed <= 300; seed++) {
      const { payload, schema } = randomCase(seed)
      const codecs = Codecs.make({ state: Schema.Int, commands: { Add: { payload: schema } } })
      const json = JSON.parse(JSON.stringify(Object.fromEntries(Object.entries(payload).toReversed())))
      assert.deepStrictEqual(JSON.parse(codecs.writeAccepted("Add", json)), ["Add", json])
    }
  })

  it("are decoded from corrupted strings exactly as by JSON, or not at all", () => {
    for (let seed = 1; seed <= 1000; seed++) {
      const { random, payload, pick, schema } = randomCase(seed)
      const text = JSON.stringify(["Add", payload])
      const offset = random.between(0, text.length + 1)
      const corrupted = text.slice(0, offset) + pick(fragments) + text.slice(offset + random.between(0, 3))
      const bytes = Text.encode(corrupted)
      const read = FastCommandCodec.make(head, schema)?.read(bytes, 0, bytes.length)
      if (read !== undefined) assert.strictEqual(JSON.stringify(["Add", read]), corrupted)
    }
  })

  it("decode in commands with the same results and errors as the general path", () => {
    const codecs = Codecs.make({
      state: Schema.Int,
      commands: {
        Add: { payload: Schema.Struct({ by: Schema.Int.check(Schema.isLessThan(10)) }) },
        Set: { payload: Schema.Struct({ isOn: Schema.Boolean, to: Schema.Finite }) }
      }
    })
    const read = (text: string) => codecs.readCommand(Text.encode(text), 0, text.length)
    assert.strictEqual(codecs.encodeCommand("Add", { by: 3, more: 1 }), `["Add",{"by":3}]`)
    for (const payload of [{ by: 3 }, { by: 4 }, { isOn: true, to: 5 }, { isOn: false, to: -6 }, { by: 7 }]) {
      const tag = "by" in payload ? "Add" : "Set"
      const text = codecs.encodeCommand(tag, payload)
      assert.deepStrictEqual([read(text), codecs.decodeCommand(text)], [[tag, payload], [tag, payload]])
    }
    for (const text of [`["Add",{ "by": 3 }]`, `["Add",{"by":10}]`, `["Add",{"by":3,"more":1}]`, `["Sit",{"by":3}]`]) {
      assert.isUndefined(read(text))
    }
    assert.deepStrictEqual(codecs.decodeCommand(`["Add",{ "by": 3 }]`), ["Add", { by: 3 }])
    assert.throws(() => codecs.decodeCommand(`["Add",{"by":10}]`), /does not match its schema/)
    assert.throws(() => codecs.decodeCommand(`["Add",{"by":3,"more":1}]`), /has a field unknown to this version/)
    assert.throws(() => codecs.encodeCommand("Add", { by: 1.5 }), /does not match its schema/)
  })

  it("fall back to JSON if they have other fields, or keys that JavaScript would reorder", () => {
    const { Finite, Int, Number, optionalKey, String, Struct } = Schema
    const others = [Struct({}), Struct({ a: String }), Struct({ a: optionalKey(Int) }), Struct({ a: Number }), Finite]
    class Step extends Schema.Class<Step>("Step")({ by: Int }) {}
    const changed = [Step, Struct({ at: Schema.DateTimeUtcFromMillis })]
    for (const schema of [...others, ...changed, Struct({ b: Int, 1: Int }), Schema.Record(String, Int)]) {
      assert.isUndefined(FastCommandCodec.make(head, schema))
    }
  })
})

/** Whether the fast decoder supports a value. */
const isShort = (value: unknown): boolean => typeof value === "boolean" || /^-?\d{1,15}$/.test(JSON.stringify(value))
