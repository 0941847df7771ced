/** Values as bytes. */
import { assert, it } from "@effect/vitest"
import { Reader, written } from "../src/internal/protocol/valueCodec.ts"

const bytesOf = (text: string) => written((writer) => writer.text(text))

it("a text has its length and then its UTF-8, whatever was written before", () => {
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

it("a write that has thrown leaves nothing to the next one", () => {
  assert.throws(() => written((writer) => (writer.text("half"), assert.fail("it ends here"))))
  assert.deepStrictEqual([...bytesOf("a")], [1, 97])
})

it("the memory of a large write is not kept", () => {
  assert.strictEqual(bytesOf("a").buffer, bytesOf("b").buffer)
  assert.notStrictEqual(bytesOf("a".repeat(30_000)).buffer, bytesOf("b").buffer)
})

it("bytes that were read stay as they are", () => {
  const bytes = written((writer) => writer.value(Uint8Array.of(1, 2, 3)))
  const value = new Reader(bytes).value()
  bytes.fill(0)
  assert.deepStrictEqual(value, Uint8Array.of(1, 2, 3))
})

it("a list that cannot be in the bytes is refused at once", () => {
  const bytes = written((writer) => writer.natural(2 ** 31))
  assert.throws(() => new Reader(bytes).list(() => assert.fail("nothing is read")), RangeError)
})
