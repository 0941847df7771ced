/** Tests that commands come into the log, and out of it, as they would one by one. */
import { assert, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as Text from "effect-raft/shared/Text"
import { CommandBuffer } from "../src/internal/commands/commandBuffer.ts"
import { stamp } from "../src/internal/commands/entryFormat.ts"
import * as Deduplicate from "../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { PackedCommands } from "../src/internal/driver/packedCommands.ts"
import { Chance } from "./Chance.ts"

const characters = ["a", "7", "\"", "\u0001", "\u007f", "é", "語", "🙂", "\ud800", "x".repeat(100)]

/** Texts of ASCII alone in half of the batches, and in some also bytes that are no text. */
const commandsOf = (chance: Chance): ReadonlyArray<string | Uint8Array> => {
  const own = characters.slice(0, chance.happens() ? 5 : characters.length)
  const hasBytes = chance.happens()
  return Array.from({ length: chance.between(1, 12) }, () =>
    hasBytes && chance.happens()
      ? chance.bytes(chance.between(0, 9))
      : Array.from({ length: chance.between(0, 30) }, () => chance.pick(own)).join(""))
}

it("a batch has the entries that its commands would have one by one, and is read back in one go", () => {
  const buffer = new CommandBuffer()
  for (let seed = 1; seed <= 100; seed++) {
    const chance = new Chance(seed)
    const commands = commandsOf(chance)
    const payloads = commands.map((each) => typeof each === "string" ? Text.encode(each) : each)
    for (const each of commands) buffer.add(each)
    assert.strictEqual(buffer.count, commands.length)
    const { bytes, ends } = buffer.endBatch()
    const entries = Entries.commands(5, 2, payloads)
    assert.deepStrictEqual({ bytes, ends }, { bytes: entries.bytes, ends: entries.ends })

    const stamped = chance.happens() ? stamp(entries, 9) : entries
    const read = Deduplicate.read({ ...entries, ...stamped }, new SessionTable(), false)
    const now = stamped === entries ? 0 : 9
    const expected = payloads.map((payload, place) => ({ position: { term: 2, index: 5 + place }, payload, now }))
    assert.deepStrictEqual(read.commands.toArray(), expected)
    for (const packed of [read.commands, PackedCommands.of(expected)]) {
      assert.deepStrictEqual(payloads.map((_, place) => packed.decoder()(place)), payloads.map(textOf))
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
