/** Tests that the fast path for consecutive commands of a session agrees with the session table on every entry. */
import { assert, it } from "@effect/vitest"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import { type EntryMetadata, find, findNumbered, join, rowOf } from "../../../../src/internal/commands/entryFormat.ts"
import { read } from "../../../../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"

/** The session IDs encode to one and two bytes, and the sequence numbers are about to need another byte. */
const opened = () => {
  const table = new SessionTable()
  const sessions = [[5, "01", 120, 5], [133, "02", 16_370, 133]] as const
  table.restore({ version: 1, now: 0, agreed: [], sessions })
  return table
}

/** Mostly consecutive commands of a session, mixed with duplicates, gaps, cancellations and timestamps. */
const logOf = (random: SeededRandom): ReadonlyArray<EntryMetadata> => {
  const table = opened()
  let session = 5
  return Array.from({ length: 60 }, (_, position) => {
    if (random.between(0, 8) === 0) session = random.pick([5, 133, 6])
    const number = (table.find(session)?.next ?? 1) + random.pick([0, 0, 0, 0, 0, 0, 0, 1, -1, 128])
    const command = random.bytes(random.between(0, 3))
    const usual = { numbered: { session, number }, command }
    const others: ReadonlyArray<EntryMetadata> = [
      { numbered: usual.numbered, isCancelled: true },
      { ...usual, time: position },
      { time: position },
      { command }
    ]
    const metadata = random.between(0, 6) === 0 ? random.pick(others) : usual
    table.admit(200 + position, metadata)
    return metadata
  })
}

it("batched deduplication finds the same commands and sequence numbers as reading each entry separately", () => {
  let longest = 0
  for (let seed = 1; seed <= 300; seed++) {
    const log = logOf(new SeededRandom(seed))
    const [slow, fast] = [opened(), opened()]
    const expected = log.flatMap((metadata, position) =>
      slow.admit(200 + position, metadata) && metadata.command !== undefined
        ? [{ index: 200 + position, payload: metadata.command, now: slow.now, numbered: metadata.numbered }]
        : []
    )
    const entries = { first: 200, runs: [{ start: 200, term: 1 }], ...join(log.map(rowOf)) }
    const { commands, sent } = read(entries, fast, false)
    const found = commands.toArray().map(({ now, payload, position: { index } }, position) => {
      const series = sent.find((each) => position >= each.offset && position < each.offset + each.count)
      if (series !== undefined) assert.strictEqual(series.index + position - series.offset, index)
      const numbered = series && { session: series.session, number: series.number + position - series.offset }
      return { index, payload, now, numbered }
    })
    assert.deepStrictEqual<unknown>([found, fast.save()], [expected, slow.save()], `seed ${seed}`)
    longest = Math.max(longest, ...sent.map(({ count }) => count))
  }
  assert.isAbove(longest, 8)
})

it("findNumbered matches only an entry whose metadata is exactly that session and sequence number", () => {
  const random = new SeededRandom(1)
  const numbers = [1, 127, 128, 129, 16_384, 2 ** 32, Number.MAX_SAFE_INTEGER]
  let hits = 0
  for (let count = 0; count < 5000; count++) {
    const numbered = { session: random.pick(numbers), number: random.pick(numbers) }
    const { bytes } = rowOf({ numbered, command: random.bytes(2) })
    if (random.happens()) bytes[random.between(1, bytes.length)] = random.pick([0, 1, 34, 35, 128, 129])
    const end = bytes.length - random.between(0, 4)
    const { start, ...metadata } = find(bytes, 1, end) ?? {}
    const expected = JSON.stringify(metadata) === JSON.stringify({ numbered }) ? start : undefined
    assert.strictEqual(findNumbered(bytes, 1, end, numbered.session, numbered.number), expected)
    if (expected !== undefined) hits++
  }
  assert.isAbove(hits, 1000)
})
