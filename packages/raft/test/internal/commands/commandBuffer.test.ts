/** Tests that batched encoding and decoding of commands matches doing it one command at a time. */
import { assert, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as Text from "effect-raft/shared/Text"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { CommandBuffer } from "../../../src/internal/commands/commandBuffer.ts"
import { stamp } from "../../../src/internal/commands/entryFormat.ts"
import * as Deduplicate from "../../../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../../../src/internal/commands/sessions/sessionTable.ts"
import { PackedCommands } from "../../../src/internal/machine/packedCommands.ts"

const characters = ["a", "7", "\"", "\u0001", "\u007f", "é", "語", "🙂", "\ud800", "x".repeat(100)]

/** Random commands. Half of the batches have only ASCII strings, and some also contain raw bytes. */
const commandsOf = (random: SeededRandom): ReadonlyArray<string | Uint8Array> => {
  const alphabet = characters.slice(0, random.happens() ? 5 : characters.length)
  const hasBytes = random.happens()
  return Array.from({ length: random.between(1, 12) }, () =>
    hasBytes && random.happens()
      ? random.bytes(random.between(0, 9))
      : Array.from({ length: random.between(0, 30) }, () => random.pick(alphabet)).join(""))
}

it("a batch has the same entries as its commands written individually, and decodes in one pass", () => {
  const buffer = new CommandBuffer()
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(seed)
    const commands = commandsOf(random)
    const payloads = commands.map((each) => typeof each === "string" ? Text.encode(each) : each)
    for (const each of commands) buffer.add(each)
    assert.strictEqual(buffer.count, commands.length)
    const { bytes, ends } = buffer.endBatch()
    const entries = Entries.commands(5, 2, payloads)
    assert.deepStrictEqual({ bytes, ends }, { bytes: entries.bytes, ends: entries.ends })

    const stamped = random.happens() ? stamp(entries, 9) : entries
    const read = Deduplicate.read({ ...entries, ...stamped }, new SessionTable(), false)
    const now = stamped === entries ? 0 : 9
    const expected = payloads.map((payload, offset) => ({ position: { term: 2, index: 5 + offset }, payload, now }))
    assert.deepStrictEqual(read.commands.toArray(), expected)
    for (const packed of [read.commands, PackedCommands.of(expected)]) {
      assert.deepStrictEqual(payloads.map((_, offset) => packed.decoder()(offset)), payloads.map(textOf))
    }
  }
})

const textOf = (payload: Uint8Array): string => {
  try {
    return Text.decode(payload)
  } catch {
    return ""
  }
}
