import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import { decode, type EntryMetadata, rowOf, split, stamp, Writer } from "../src/internal/commands/entryFormat.ts"
import { Chance } from "./Chance.ts"

const numbers = [0, 1, 127, 128, 16_383, 16_384, 2 ** 32, Number.MAX_SAFE_INTEGER]

const bytesOf = (chance: Chance, size: number) => chance.bytes(size)

/** Any marks that an entry can have. */
const marksOf = (chance: Chance): EntryMetadata => {
  const kind = chance.pick(["command", "tick", "numbered", "withdrawn", "session"] as const)
  const numbered = { session: chance.pick(numbers), number: chance.pick(numbers) }
  return {
    ...((kind === "tick" || chance.happens()) && { time: chance.pick([0, 1, 2 ** 40, 2 ** 48 - 1]) }),
    ...((kind === "numbered" || kind === "withdrawn") && { numbered }),
    ...(kind === "withdrawn" && { isCancelled: true }),
    ...(kind === "session" && { key: bytesOf(chance, 8) }),
    ...(chance.between(0, 4) === 0 && { agreed: chance.pick([[], [""], ["app/A", "ü".repeat(100)]]) }),
    ...((kind === "command" || kind === "numbered") && { command: bytesOf(chance, chance.pick([0, 1, 300])) })
  }
}

describe("an entry with marks", () => {
  it("is read as it was written", () => {
    const chance = new Chance(1)
    for (let count = 0; count < 5000; count++) {
      const marks = marksOf(chance)
      const bytes = rowOf(marks).bytes
      assert.strictEqual(bytes[0], Entries.Kind.marked)
      assert.deepStrictEqual(decode(bytes.subarray(1)), marks)
    }
  })

  it("has the same bytes if its command is still a text", () => {
    const writer = new Writer(1)
    const texts = ["", "a", "ä€😀", "x".repeat(32), "€".repeat(33), "€".repeat(500)]
    const numbered = { session: 1, number: 300 }
    for (const command of texts) writer.add({ numbered, command })
    const expected = texts.map((text) => rowOf({ numbered, command: new TextEncoder().encode(text) }).bytes)
    assert.deepStrictEqual(split(writer.rows), expected)
  })

  it("that was changed anywhere is refused, or is what its bytes say and nothing else", () => {
    const chance = new Chance(2)
    let refused = 0
    for (let count = 0; count < 20_000; count++) {
      const bytes = rowOf(marksOf(chance)).bytes.slice(0, chance.between(1, 400))
      for (let changes = chance.between(0, 4); changes > 0; changes--) {
        bytes[chance.between(1, bytes.length)] = chance.pick([0, 1, 127, 128, 255, chance.between(0, 255)])
      }
      const found = decode(bytes.subarray(1))
      if (found === undefined) refused++
      else assert.deepStrictEqual(rowOf(found).bytes.subarray(1), bytes.subarray(1))
    }
    assert.isAbove(refused, 2000)
    assert.isBelow(refused, 18_000)
  })

  it("takes the place of a plain command when that gets a time", () => {
    const { bytes, ends } = Entries.commands(1, 1, [Uint8Array.of(7), Uint8Array.of(8)])
    const [first, second] = split(stamp({ bytes, ends }, 5))
    assert.deepStrictEqual(decode(first?.subarray(1) ?? assert.fail()), { time: 5, command: Uint8Array.of(7) })
    assert.deepStrictEqual(second, Uint8Array.of(Entries.Kind.command, 8))
  })

  it("keeps its first time when it is proposed again", () => {
    for (const marks of [{ command: Uint8Array.of(7) }, { key: new Uint8Array(8) }]) {
      const stamped = stamp(stamp(rowOf(marks), 5), 9)
      assert.deepStrictEqual(decode(stamped.bytes.subarray(1)), { time: 5, ...marks })
      assert.deepStrictEqual(stamped.ends, [stamped.bytes.length])
    }
  })

  it("takes a few bytes more than its command", () => {
    const command = Buffer.from("command")
    const sizeOf = (marks: EntryMetadata) =>
      rowOf({ ...marks, command }).bytes.length - Entries.commands(1, 1, [command]).bytes.length
    assert.strictEqual(sizeOf({ time: 2 ** 40 }), 7)
    assert.strictEqual(sizeOf({ numbered: { session: 1_000_000, number: 10_000 } }), 6)
  })

  it("cannot have marks that contradict each other", () => {
    const numbered = { session: 1, number: 1 }
    const key = new Uint8Array(8)
    for (
      const marks of [
        {},
        { numbered },
        { isWithdrawn: true },
        { numbered, isWithdrawn: true, command: key },
        { numbered, key, command: key }
      ] as const
    ) {
      assert.throws(() => rowOf(marks).bytes, /no entry has the flags/)
    }
  })

  it("is withheld from a witness like a command", () => {
    const bytes = rowOf({ time: 1, command: Buffer.from("secret") }).bytes
    const entries = { first: 1, runs: [{ start: 1, term: 1 }], bytes, ends: [bytes.length] }
    assert.deepStrictEqual(Entries.withhold(entries).bytes, Uint8Array.of(Entries.Kind.withheld))
  })
})
