import { assert, describe, it } from "@effect/vitest"
import * as Entries from "../../src/Entries.ts"
import * as Text from "../../src/shared/Text.ts"

const strings = ["", "a", "ASCII only", "höher", "日本語", "🦀", "x".repeat(2000), "\uFEFFmarked"]

const payloadsOf = (commands: ReadonlyArray<string>): ReadonlyArray<Uint8Array> => {
  const entries = Entries.commands(1, 1, commands.map(Text.encode))
  return commands.map((_, i) => Entries.payloadAt(entries, i + 1))
}

describe("UTF-8 encoding", () => {
  it("gives the same result for a batch of commands as for each command", () => {
    for (const commands of [["only one"], ["three", "plain", "ones"], strings, ["plain", "not so plaín"], []]) {
      assert.deepStrictEqual(Text.encodeAll(commands), commands.map(Text.encode))
      assert.deepStrictEqual(Text.decodeAll(payloadsOf(commands)), payloadsOf(commands).map(Text.decode))
    }
  })

  it("decodes at any offset", () => {
    const [first = "", second = ""] = ["first", "second"]
    const memory = Text.encode(`${first}${"-".repeat(100)}${second}`)
    const near = memory.subarray(0, first.length)
    const far = memory.subarray(memory.length - second.length)
    assert.deepStrictEqual(Text.decodeAll([near, far]), [first, second])
    assert.deepStrictEqual(Text.decodeAll([far, near]), [second, first])
    assert.deepStrictEqual(Text.decodeAll([near, near, Text.encode(second)]), [first, first, second])
  })

  it("rejects invalid bytes, even in a batch of valid commands", () => {
    const broken = Uint8Array.of(0xff, 0xfe)
    assert.throws(() => Text.decode(broken))
    assert.throws(() => Text.decodeAll(payloadsOf(["valid"]).concat(broken)))
    const entries = Entries.commands(1, 1, [Text.encode("valid"), broken])
    assert.throws(() => Text.decodeAll([Entries.payloadAt(entries, 1), Entries.payloadAt(entries, 2)]))
  })
})
