/** The binary value codec. */
import { assert, it } from "@effect/vitest"
import { Reader, written } from "../../../../src/internal/statements/protocol/valueCodec.ts"

const bytesOf = (text: string) => written((writer) => writer.text(text))

it("a string is encoded as its length and its UTF-8, regardless of earlier writes", () => {
  for (const letter of ["a", "é", "€", "😀", "\uFEFF", "\0"]) {
    for (const count of [70_000, 0, 1, 32, 33, 42, 43, 127, 128, 6000, 2]) {
      const text = letter.repeat(count)
      const bytes = bytesOf(text).slice()
      const utf8 = new TextEncoder().encode(text)
      const length = written((writer) => writer.natural(utf8.length))
      assert.isTrue(Buffer.concat([length, utf8]).equals(bytes))
      assert.strictEqual(new Reader(bytes).text(), text)
    }
  }
})

it("a write that throws does not affect the next write", () => {
  assert.throws(() => written((writer) => (writer.text("half"), assert.fail("aborted write"))))
  assert.deepStrictEqual([...bytesOf("a")], [1, 97])
})

it("a large buffer is not reused", () => {
  assert.strictEqual(bytesOf("a").buffer, bytesOf("b").buffer)
  assert.notStrictEqual(bytesOf("a".repeat(30_000)).buffer, bytesOf("b").buffer)
})

it("a decoded blob is a copy", () => {
  const bytes = written((writer) => writer.value(Uint8Array.of(1, 2, 3)))
  const value = new Reader(bytes).value()
  bytes.fill(0)
  assert.deepStrictEqual(value, Uint8Array.of(1, 2, 3))
})

it("a list longer than the input is rejected before any item is read", () => {
  const bytes = written((writer) => writer.natural(2 ** 31))
  assert.throws(() => new Reader(bytes).list(() => assert.fail("no item should be read")), RangeError)
})
