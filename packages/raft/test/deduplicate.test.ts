/** Commands that follow one of their session are read in a quicker way. It must find what the ledger finds for each. */
import { assert, it } from "@effect/vitest"
import { find, findNumbered, join, type EntryMetadata, rowOf } from "../src/internal/commands/entryFormat.ts"
import { read } from "../src/internal/commands/sessions/deduplicate.ts"
import { SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { Chance } from "./Chance.ts"

/** The names have one and two bytes, and the numbers grow by a byte soon. */
const opened = () => {
  const ledger = new SessionTable()
  const sessions = [[5, "01", 120, 5], [133, "02", 16_370, 133]] as const
  ledger.restore({ version: 1, now: 0, agreed: [], sessions })
  return ledger
}

/** Mostly the next commands of a session, with repetitions, gaps, withdrawals and times between them. */
const logOf = (chance: Chance): ReadonlyArray<EntryMetadata> => {
  const ledger = opened()
  let session = 5
  return Array.from({ length: 60 }, (_, place) => {
    if (chance.between(0, 8) === 0) session = chance.pick([5, 133, 6])
    const number = (ledger.find(session)?.next ?? 1) + chance.pick([0, 0, 0, 0, 0, 0, 0, 1, -1, 128])
    const command = chance.bytes(chance.between(0, 3))
    const usual = { numbered: { session, number }, command }
    const others: ReadonlyArray<EntryMetadata> = [
      { numbered: usual.numbered, isCancelled: true },
      { ...usual, time: place },
      { time: place },
      { command }
    ]
    const marks = chance.between(0, 6) === 0 ? chance.pick(others) : usual
    ledger.admit(200 + place, marks)
    return marks
  })
}

it("a node finds the commands that count and their numbers, as if it read each entry by itself", () => {
  let longest = 0
  for (let seed = 1; seed <= 300; seed++) {
    const log = logOf(new Chance(seed))
    const [slow, quick] = [opened(), opened()]
    const expected = log.flatMap((marks, place) =>
      slow.admit(200 + place, marks) && marks.command !== undefined
        ? [{ index: 200 + place, payload: marks.command, now: slow.now, numbered: marks.numbered }]
        : []
    )
    const entries = { first: 200, runs: [{ start: 200, term: 1 }], ...join(log.map(rowOf)) }
    const { commands, sent } = read(entries, quick, false)
    const found = commands.toArray().map(({ now, payload, position: { index } }, place) => {
      const series = sent.find((each) => place >= each.offset && place < each.offset + each.count)
      if (series !== undefined) assert.strictEqual(series.index + place - series.offset, index)
      const numbered = series && { session: series.session, number: series.number + place - series.offset }
      return { index, payload, now, numbered }
    })
    assert.deepStrictEqual<unknown>([found, quick.save()], [expected, slow.save()], `seed ${seed}`)
    longest = Math.max(longest, ...sent.map(({ count }) => count))
  }
  assert.isAbove(longest, 8)
})

it("a command is found by its number only where all its marks say just that", () => {
  const chance = new Chance(1)
  const numbers = [1, 127, 128, 129, 16_384, 2 ** 32, Number.MAX_SAFE_INTEGER]
  let hits = 0
  for (let count = 0; count < 5000; count++) {
    const numbered = { session: chance.pick(numbers), number: chance.pick(numbers) }
    const { bytes } = rowOf({ numbered, command: chance.bytes(2) })
    if (chance.happens()) bytes[chance.between(1, bytes.length)] = chance.pick([0, 1, 34, 35, 128, 129])
    const end = bytes.length - chance.between(0, 4)
    const { start, ...marks } = find(bytes, 1, end) ?? {}
    const expected = JSON.stringify(marks) === JSON.stringify({ numbered }) ? start : undefined
    assert.strictEqual(findNumbered(bytes, 1, end, numbered.session, numbered.number), expected)
    if (expected !== undefined) hits++
  }
  assert.isAbove(hits, 1000)
})
