/** Older releases encode snapshot chunks with Effect's schema. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import * as Base64 from "../../../src/internal/primitives/base64.ts"

it.each([0, 1, 2, 3, 1000])("a view of %i bytes has the same encoding as with Effect's schema", (length) => {
  const bytes = Uint8Array.from({ length: 1010 }, (_, at) => 255 - at).subarray(5, 5 + length)
  const text = Schema.encodeSync(Schema.Uint8ArrayFromBase64)(bytes)
  assert.strictEqual(Schema.encodeSync(Base64.Bytes)(bytes), text)
  assert.deepStrictEqual(Schema.decodeSync(Base64.Bytes)(text), bytes)
})
