import { assert, it } from "@effect/vitest"
import { decodeValue, encodeValue, outcomeOf } from "../../../../src/internal/remote/protocol/partMessages.ts"

it.each([
  [Uint8Array.of(1), "the Uint8Array."],
  [{ body: Buffer.from("a") }, "the Uint8Array in \"body\""],
  [[new Map([[1, 2]])], "the Map in \"0\""],
  [new Set([1]), "the Set"],
  [new Error("rejected"), "the Error"],
  [{ mean: Number.NaN }, "NaN in \"mean\""],
  [() => 1, "a function"]
])("names a value that JSON cannot carry: %#", (value, name) => {
  assert.throws(() => encodeValue(value), `JSON cannot carry ${name}`)
  const outcome = outcomeOf(value)
  assert.include("died" in outcome ? outcome.died : "", "the command was applied")
})

it("carries JSON, undefined, and the result of toJSON", () => {
  for (const value of [undefined, null, { list: [1, "a", { isSet: true }] }]) {
    assert.deepStrictEqual(decodeValue(encodeValue(value)), value)
  }
  assert.strictEqual(encodeValue({ at: new Date(0), absent: undefined }), "{\"at\":\"1970-01-01T00:00:00.000Z\"}")
})
