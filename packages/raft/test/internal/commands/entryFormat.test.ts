import { assert, describe, it } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { decode, type EntryMetadata, rowOf, split, stamp, Writer } from "../../../src/internal/commands/entryFormat.ts"

const numbers = [0, 1, 127, 128, 16_383, 16_384, 2 ** 32, Number.MAX_SAFE_INTEGER]

const bytesOf = (random: SeededRandom, size: number) => random.bytes(size)

/** Random valid entry metadata. */
const metadataOf = (random: SeededRandom): EntryMetadata => {
  const kind = random.pick(["command", "tick", "numbered", "cancelled", "session"] as const)
  const numbered = { session: random.pick(numbers), number: random.pick(numbers) }
  return {
    ...((kind === "tick" || random.happens()) && { time: random.pick([0, 1, 2 ** 40, 2 ** 48 - 1]) }),
    ...((kind === "numbered" || kind === "cancelled") && { numbered }),
    ...(kind === "cancelled" && { isCancelled: true }),
    ...(kind === "tick" && random.happens() && { date: random.pick([0, Date.UTC(2027, 0, 1), 2 ** 48 - 1]) }),
    ...(kind === "session" && { key: bytesOf(random, 8) }),
    ...(random.between(0, 4) === 0 && { agreed: random.pick([[], [""], ["app/A", "ü".repeat(100)]]) }),
    ...((kind === "command" || kind === "numbered") && { command: bytesOf(random, random.pick([0, 1, 300])) })
  }
}

describe("an entry with metadata", () => {
  it("round-trips", () => {
    const random = new SeededRandom(1)
    for (let count = 0; count < 5000; count++) {
      const metadata = metadataOf(random)
      const bytes = rowOf(metadata).bytes
      assert.strictEqual(bytes[0], Entries.Kind.marked)
      assert.deepStrictEqual(decode(bytes.subarray(1)), metadata)
    }
  })

  it("has the same bytes if its command is given as a string", () => {
    const writer = new Writer(1)
    const strings = ["", "a", "ä€😀", "x".repeat(32), "€".repeat(33), "€".repeat(500)]
    const numbered = { session: 1, number: 300 }
    for (const command of strings) writer.add({ numbered, command })
    const expected = strings.map((text) => rowOf({ numbered, command: new TextEncoder().encode(text) }).bytes)
    assert.deepStrictEqual(split(writer.rows), expected)
  })

  it("that is corrupted is either rejected or re-encodes to the same bytes", () => {
    const random = new SeededRandom(2)
    let rejected = 0
    for (let count = 0; count < 20_000; count++) {
      const bytes = rowOf(metadataOf(random)).bytes.slice(0, random.between(1, 400))
      for (let changes = random.between(0, 4); changes > 0; changes--) {
        bytes[random.between(1, bytes.length)] = random.pick([0, 1, 127, 128, 255, random.between(0, 255)])
      }
      const found = decode(bytes.subarray(1))
      if (found === undefined) rejected++
      else assert.deepStrictEqual(rowOf(found).bytes.subarray(1), bytes.subarray(1))
    }
    assert.isAbove(rejected, 2000)
    assert.isBelow(rejected, 18_000)
  })

  it("replaces a plain command that gets a timestamp", () => {
    const { bytes, ends } = Entries.commands(1, 1, [Uint8Array.of(7), Uint8Array.of(8)])
    const [first, second] = split(stamp({ bytes, ends }, 5))
    assert.deepStrictEqual(decode(first?.subarray(1) ?? assert.fail()), { time: 5, command: Uint8Array.of(7) })
    assert.deepStrictEqual(second, Uint8Array.of(Entries.Kind.command, 8))
  })

  it("keeps its first timestamp when it is proposed again", () => {
    for (const metadata of [{ command: Uint8Array.of(7) }, { key: new Uint8Array(8) }]) {
      const stamped = stamp(stamp(rowOf(metadata), 5), 9)
      assert.deepStrictEqual(decode(stamped.bytes.subarray(1)), { time: 5, ...metadata })
      assert.deepStrictEqual(stamped.ends, [stamped.bytes.length])
    }
  })

  it("adds only a few bytes to its command", () => {
    const command = Buffer.from("command")
    const sizeOf = (metadata: EntryMetadata) =>
      rowOf({ ...metadata, command }).bytes.length - Entries.commands(1, 1, [command]).bytes.length
    assert.strictEqual(sizeOf({ time: 2 ** 40 }), 7)
    assert.strictEqual(sizeOf({ numbered: { session: 1_000_000, number: 10_000 } }), 6)
  })

  it("cannot have contradictory metadata", () => {
    const numbered = { session: 1, number: 1 }
    const key = new Uint8Array(8)
    for (
      const metadata of [
        {},
        { numbered },
        { isCancelled: true },
        { numbered, isCancelled: true, command: key },
        { numbered, key, command: key }
      ] as const
    ) {
      assert.throws(() => rowOf(metadata).bytes, /invalid entry flags/)
    }
  })

  it("is withheld from a witness like a command", () => {
    const bytes = rowOf({ time: 1, command: Buffer.from("secret") }).bytes
    const entries = { first: 1, runs: [{ start: 1, term: 1 }], bytes, ends: [bytes.length] }
    assert.deepStrictEqual(Entries.withhold(entries).bytes, Uint8Array.of(Entries.Kind.withheld))
  })
})
