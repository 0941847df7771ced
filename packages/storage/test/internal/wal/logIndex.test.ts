import { assert, describe, it } from "@effect/vitest"
import { LogIndex, type Row } from "../../../src/internal/wal/logIndex.ts"

const row = (first: number, last: number): Row => ({ segment: 1, offset: first * 100, size: 50, first, last })

/** An index with this many records of three entries each. */
const filled = (records: number) => {
  const index = new LogIndex()
  for (let at = 0; at < records; at++) index.add(row(at * 3 + 1, at * 3 + 3), 30)
  return index
}

describe("the log index", () => {
  it("finds the record of every entry in a log of any length", () => {
    const index = filled(2000)
    for (let entry = 1; entry <= 6000; entry++) {
      const first = entry - (entry - 1) % 3
      assert.deepStrictEqual(index.between(entry, entry, 0), [row(first, first + 2)])
    }
  })

  it("returns the remaining entries of a truncated record", () => {
    const index = filled(3)
    index.truncateAfter(5)
    assert.deepStrictEqual(index.between(1, 5, 1000), [row(1, 3), { ...row(4, 6), last: 5 }])

    index.add({ ...row(6, 7), offset: 999 }, 20)
    assert.deepStrictEqual(index.between(5, 7, 1000), [{ ...row(4, 6), last: 5 }, { ...row(6, 7), offset: 999 }])
  })

  it("returns all records that fit in addition to the remainder of a truncated one", () => {
    const index = filled(2)
    index.truncateAfter(4)
    const next = { ...row(5, 5), offset: 999 }
    index.add(next, 10)
    // The second record had 30 payload bytes, and one of its three entries remains.
    assert.deepStrictEqual(index.between(1, 5, 20), [row(1, 3), { ...row(4, 6), last: 4 }, next])
  })

  it("drops records that have no entries after the compaction boundary", () => {
    const index = filled(4)
    index.dropThrough(7)
    assert.deepStrictEqual(index.between(1, 12, 1000), [row(7, 9), row(10, 12)])

    index.dropThrough(20)
    assert.deepStrictEqual(index.between(1, 12, 1000), [])
    index.add(row(21, 23), 30)
    assert.deepStrictEqual(index.between(21, 23, 1000), [row(21, 23)])
  })

  it("returns rows that later changes do not affect", () => {
    const index = filled(3)
    const rows = index.between(1, 9, 1000)
    index.truncateAfter(1)
    assert.deepStrictEqual(rows, [row(1, 3), row(4, 6), row(7, 9)])
  })

  it("supports segment sequence numbers above 32 bits, also after growing", () => {
    const index = filled(1000)
    const late = { ...row(3001, 3002), segment: 2 ** 32 + 7 }
    index.add(late, 30)
    assert.deepStrictEqual(index.between(3001, 3002, 0), [late])

    index.dropThrough(3000)
    assert.strictEqual(index.oldestSegment, 2 ** 32 + 7)
    for (let at = 0; at < 1000; at++) index.add({ ...late, first: 3003 + at, last: 3003 + at }, 30)
    assert.deepStrictEqual(index.between(3001, 3001, 0), [late])
  })
})
