import { assert, it } from "@effect/vitest"
import { decode, encode, probe } from "../../../../src/internal/remote/protocol/requestFraming.ts"

it("a message decodes from the middle of a shared buffer", () => {
  const buffer = Uint8Array.from([9, ...encode(7, "é"), 9])
  assert.deepStrictEqual(decode(buffer.subarray(1, -1)), [7, "é"])
})

// A response to a connection probe would otherwise settle an unrelated request.
it.each([0, 1, 2, 3])("a message of %i bytes takes no request number from the bytes after it", (length) => {
  assert.isUndefined(decode(encode(7, "{}").subarray(0, length)))
})

it("a probe has a whole request number, and a member ignores it", () => {
  assert.isAtLeast(probe.length, 4)
  assert.isUndefined(decode(probe))
})
