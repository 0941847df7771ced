import { assert, describe, it } from "@effect/vitest"
import * as Entries from "../src/Entries.ts"
import * as Text from "../src/shared/Text.ts"

const texts = ["", "a", "ASCII only", "höher", "日本語", "🦀", "x".repeat(2000), "\uFEFFmarked"]

const payloadsOf = (commands: ReadonlyArray<string>): ReadonlyArray<Uint8Array> => {
  const entries = Entries.commands(1, 1, commands.map(Text.encode))
  return commands.map((_, place) => Entries.payloadAt(entries, place + 1))
}

describe("text as bytes", () => {
  it("is the same whether commands are decoded together or one by one", () => {
    for (const commands of [["only one"], ["three", "plain", "ones"], texts, ["plain", "not so plaín"], []]) {
      assert.deepStrictEqual(Text.encodeAll(commands), commands.map(Text.encode))
      assert.deepStrictEqual(Text.decodeAll(payloadsOf(commands)), payloadsOf(commands).map(Text.decode))
    }
  })

  it("is decoded at any offset", () => {
    const [first = "", second = ""] = ["first", "second"]
    const memory = Text.encode(`${first}${"-".repeat(100)}${second}`)
    const near = memory.subarray(0, first.length)
    const far = memory.subarray(memory.length - second.length)
    assert.deepStrictEqual(Text.decodeAll([near, far]), [first, second])
    assert.deepStrictEqual(Text.decodeAll([far, near]), [second, first])
    assert.deepStrictEqual(Text.decodeAll([near, near, Text.encode(second)]), [first, first, second])
  })

  it("is refused if it is invalid, even among valid ones", () => {
    const broken = Uint8Array.of(0xff, 0xfe)
    assert.throws(() => Text.decode(broken))
    assert.throws(() => Text.decodeAll(payloadsOf(["sound"]).concat(broken)))
    const entries = Entries.commands(1, 1, [Text.encode("sound"), broken])
    assert.throws(() => Text.decodeAll([Entries.payloadAt(entries, 1), Entries.payloadAt(entries, 2)]))
  })
})
