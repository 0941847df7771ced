/** Compares a restored table with one that is built row by row. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Table } from "effect-raft"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import { stepSize } from "../../../../src/internal/sortedMap/keySort.ts"
import * as ChunkPlan from "../../../../src/internal/state/snapshot/chunkPlan.ts"
import { JsonScanner } from "../../../../src/internal/state/snapshot/jsonScanner.ts"
import * as StreamingDecoder from "../../../../src/internal/state/snapshot/streamingDecoder.ts"
import { assertChecksums } from "../../../fixtures/rowChecksums.ts"

const Row = Schema.Struct({
  text: Schema.String,
  score: Schema.Finite,
  pairs: Schema.Array(Schema.Tuple([Schema.Int, Schema.Int]))
})
type Entry = readonly [number, typeof Row.Type]

let indexCalls = 0
const Rows = Table.schema(Schema.Int, Row, {
  indexes: {
    text: ({ text }) => {
      indexCalls++
      if (text === "poison") throw new Error("a poisoned row")
      return [text]
    },
    score: ({ score, text }) => score === 0 ? undefined : [score, text],
    ragged: ({ score, text }) => score > 0 ? [text] : [text, score],
    pairs: { keys: ({ pairs }) => pairs }
  }
})
const State = Schema.Struct({ rows: Rows, after: Schema.Array(Schema.Array(Schema.Int)) })
const plan = ChunkPlan.make(State.ast)
const after = Array.from({ length: 2000 }, (_, at) => [at])

const bytesOf = (rows: ReadonlyArray<Entry>) => new TextEncoder().encode(JSON.stringify({ rows, after }))

const restore = (bytes: Uint8Array, chunkBytes = bytes.length) => {
  const source = new JsonScanner()
  const reading = StreamingDecoder.read(plan, source)
  for (let start = 0;;) {
    const step = reading.next()
    if (step.done) return step.value as typeof State.Type
    if (step.value !== "more") continue
    source.push(start < bytes.length ? bytes.subarray(start, start + chunkBytes) : undefined)
    start += chunkBytes
  }
}

const contentOf = (table: typeof Rows.Type) => [
  [...table],
  ...(["text", "score", "ragged", "pairs"] as const).map((name) => Array.from(Table.range(table, name), ([key]) => key))
]

const entriesOf = (random: SeededRandom, count: number): Array<Entry> => {
  const pieces = random.pick([
    ["a", "b", "user-"],
    ["a", "\0", "\xfe", "user-"],
    ["a", "\xff", "user-", "🦀"],
    ["],[", "\"", "\\", "]],[["]
  ])
  const lowest = random.pick([0, -50])
  const mostPairs = random.pick([2, 4])
  const some = <A>(limit: number, make: () => A) => Array.from({ length: random.between(0, limit) }, make)
  return Array.from({ length: count }, (_, at) => [3 * at, {
    text: some(9, () => random.pick(pieces)).join(""),
    score: random.between(lowest, 50) / 4,
    pairs: some(mostPairs, () => [random.between(0, 4), random.between(0, 300)] as const)
  }])
}

const disorders: Record<string, (entries: Array<Entry>, random: SeededRandom) => ReadonlyArray<Entry>> = {
  ascend: (entries) => entries,
  descend: (entries) => entries.toReversed(),
  "are random, and repeat": (entries, random) => entries.map(([, row]) => [random.between(0, entries.length), row]),
  "ascend but for one": (entries, random) => {
    const at = random.between(0, entries.length)
    return entries.with(at, [3 * at - random.pick([3, 4]), entries[at]![1]])
  }
}

it.each(Object.keys(disorders))("a restored table equals one that is built row by row, if its keys %s", (name) => {
  for (let seed = 1; seed <= 16; seed++) {
    const random = new SeededRandom(seed)
    const entries = disorders[name]!(entriesOf(random, random.pick([1, 33, 700, 1500])), random)
    const expected = entries.reduce((table, [key, row]) => Table.set(table, key, row), Table.empty(Rows))
    const restored = restore(bytesOf(entries), random.pick([777, 20_000, 1_000_000]))
    assert.deepStrictEqual(contentOf(restored.rows), contentOf(expected), `seed ${seed}`)
    assert.deepStrictEqual(restored.after, after)

    assertChecksums(restored.rows)
    const emptied = entries.reduce((table, [key]) => Table.remove(table, key), restored.rows)
    assert.deepStrictEqual(contentOf(emptied).flat(), [], `seed ${seed}`)
  }
})

it("calls an index function once for each row", () => {
  const bytes = bytesOf(entriesOf(new SeededRandom(1), 700))
  indexCalls = 0
  contentOf(restore(bytes).rows)
  assert.strictEqual(indexCalls, 700)
})

it("rejects truncated input", () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = new SeededRandom(seed)
    const bytes = bytesOf(entriesOf(random, 700))
    assert.throws(() => restore(bytes.subarray(0, random.between(1, bytes.length)), 20_000), /JSON/)
  }
})

it("fails if an index throws for a row, unless a later entry replaces that row", () => {
  const entries = entriesOf(new SeededRandom(1), 700)
  const [key, row] = entries[300]!
  const poisoned = entries.with(300, [key, { ...row, text: "poison" }])
  assert.throws(() => restore(bytesOf(poisoned)), /the table index text threw: a poisoned row/)
  const replaced = restore(bytesOf([...poisoned, [key, row]]))
  assert.deepStrictEqual(contentOf(replaced.rows), contentOf(restore(bytesOf(entries)).rows))
})

it("pauses between rows that have many keys in an index", () => {
  let keysInStep = 0
  const daysOf = (first: number) => {
    keysInStep += 365
    return Array.from({ length: 365 }, (_, day) => [first + day] as const)
  }
  const Years = Table.schema(Schema.Int, Schema.Int, { indexes: { days: { keys: daysOf } } })
  const source = new JsonScanner()
  source.push(new TextEncoder().encode(JSON.stringify(Array.from({ length: 100 }, (_, at) => [at, at]))))
  source.push(undefined)
  const steps = Array.from(StreamingDecoder.read(ChunkPlan.make(Years.ast), source), () => {
    const keys = keysInStep
    keysInStep = 0
    return keys
  })
  assert.closeTo(Math.max(...steps), stepSize, 365)
})
