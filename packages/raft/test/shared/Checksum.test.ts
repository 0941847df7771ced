import { assert, it, vi } from "@effect/vitest"
import { Effect, Random } from "effect"
import { crc32 } from "../../src/shared/Checksum.ts"

it("the checksum is that of zlib, and empty input keeps the previous one", () => {
  assert.strictEqual(crc32(Buffer.from("123456789")), 0xcbf43926)
  assert.strictEqual(crc32(new Uint8Array(), 0xcbf43926), 0xcbf43926)
})

it("loads where the functions of `process` throw, as in an edge runtime", async () => {
  const unsupported = vi.spyOn(process, "getBuiltinModule").mockImplementation(() => assert.fail("not supported"))
  try {
    const url = new URL("../../src/shared/Checksum.ts?copy", import.meta.url).href
    const [loaded, bytes] = [await import(url), new Uint8Array(1000).fill(7)]
    assert.isNotEmpty(unsupported.mock.calls)
    assert.strictEqual(loaded.crc32(bytes), crc32(bytes))
  } finally {
    unsupported.mockRestore()
  }
})

it.effect("a range of any length has the same checksum at once as byte by byte", () =>
  Effect.gen(function*() {
    const bytes = Uint8Array.from(yield* Effect.replicateEffect(Random.nextIntBetween(0, 255), 600))
    const [start, before] = [yield* Random.nextIntBetween(1, 50), yield* Random.nextIntBetween(0, 2 ** 32 - 1)]
    for (let end = start, expected = before; end <= bytes.length; expected = crc32(bytes, expected, end, ++end)) {
      assert.strictEqual(crc32(bytes, before, start, end), expected)
      assert.strictEqual(crc32(bytes, before | 0, start, end), expected)
    }
  }))
