import { assert, it } from "@effect/vitest"
import * as Text from "../../src/shared/Text.ts"

it.each(["", "a", "höher", "日本語", "🦀", "x".repeat(2000)])("writes and decodes text as UTF-8: %#", (text) => {
  const memory = new Uint8Array(8192)
  const written = memory.subarray(3, 3 + Text.write(text, memory, 3)!)
  assert.deepStrictEqual(written, Text.encode(text))
  assert.strictEqual(Text.decode(written), text)
})

it("rejects invalid bytes", () => {
  assert.throws(() => Text.decode(Uint8Array.of(0xff, 0xfe)))
})
