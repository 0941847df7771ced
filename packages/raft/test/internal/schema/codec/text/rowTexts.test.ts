import { assert, it } from "@effect/vitest"
import { RowTexts } from "../../../../../src/internal/schema/codec/text/rowTexts.ts"

it.each([
  ["rows", { rows: 3, bytes: 100, length: 100 }],
  ["bytes", { rows: 100, bytes: 12, length: 100 }]
])("all caches start anew whenever their %s together exceed the limit", (_, limits) => {
  const texts = new RowTexts(limits)
  const caches = [texts.makeCache(), texts.makeCache()]
  const entries = Array.from({ length: 8 }, (_, at) => ({ cache: caches[at % 2]!, row: {} }))
  const counts = entries.map(({ cache, row }) => {
    cache.add(row, "{}")
    return entries.filter((entry) => entry.cache.get(entry.row) !== undefined).length
  })
  assert.deepStrictEqual(counts, [1, 2, 3, 1, 2, 3, 1, 2])
})

it("a long text is not cached, and evicts nothing", () => {
  const cache = new RowTexts({ rows: 1, bytes: 100, length: 2 }).makeCache()
  const rows = [{}, {}] as const
  assert.deepStrictEqual([cache.add(rows[0], "{}"), cache.add(rows[1], "[1]")], [true, false])
  assert.deepStrictEqual(rows.map(cache.get), ["{}", undefined])
})
