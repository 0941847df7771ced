import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Json from "../src/Json.ts"
import * as JsonShape from "../src/JsonShape.ts"

const mebibyte = 1024 * 1024

describe("the JSON shape check", () => {
  it("counts nesting depth and values, ignoring the contents of strings", () => {
    const fits = [
      `{"expect":null,"value":"${"[{,".repeat(mebibyte)}"}`,
      JSON.stringify({ expect: `${"\\\"[".repeat(100)}\\`, value: "{".repeat(100) }),
      "[".repeat(16) + "]".repeat(16),
      `[${"[],{},".repeat(2000)}1]`,
      `"not closed, [[[[[[[[[[[[[[[[[[[[[[`,
      ""
    ]
    for (const text of fits) assert.isUndefined(JsonShape.violationOf(text), text.slice(0, 50))

    assert.strictEqual(JsonShape.violationOf("[".repeat(17)), "more than 16 levels")
    assert.strictEqual(JsonShape.violationOf(`[${`{"a":`.repeat(17)}`), "more than 16 levels")
    assert.strictEqual(JsonShape.violationOf(`"\\\\"${"[".repeat(17)}`), "more than 16 levels")
    assert.strictEqual(JsonShape.violationOf(`[${"1,".repeat(10_000)}1]`), "more than 10000 values")
    assert.strictEqual(JsonShape.violationOf("[]".repeat(10_000)), "more than 10000 values")
  })
})

describe("the JSON reader", () => {
  const read = Json.reader(Schema.Struct({ value: Schema.String }), `{"value":string}`)
  const detailOf = (body: string) =>
    Effect.map(Effect.flip(read(body)), ({ reply: { body } }) => String(JSON.parse(String(body)).detail))

  it.effect("rejects a body that would be slow to parse, with the reason", () =>
    Effect.gen(function*() {
      const names = Array.from({ length: 20_000 }, (_, i) => `"k${i}":1`).join()

      assert.include(yield* detailOf(`{"value":${"[".repeat(2 * mebibyte)}`), "the body has more than 16 levels")
      assert.include(yield* detailOf(`{"value":{${names}}}`), "the body has more than 10000 values")
    }))

  it.effect("rejects a long invalid body quickly, with a short message", () =>
    Effect.gen(function*() {
      for (const text of [" ", "\\n", "\\n ", "x"].map((each) => each.repeat(4 * mebibyte))) {
        assert.isBelow((yield* detailOf(`{"value":["${text}"]}`)).length, 400)
        assert.isBelow((yield* detailOf(`{"value":"${text}`)).length, 400)
      }
    }))
})
