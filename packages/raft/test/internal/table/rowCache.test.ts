import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import * as Table from "effect-raft/Table"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { ReadSets } from "../../../src/internal/service/watch/readSets.ts"
import { compare, type Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { minRows, RowCache } from "../../../src/internal/table/rowCache.ts"
import { Table as Internal } from "../../../src/internal/table/table.ts"

const Row = Schema.Struct({ group: Schema.Int, version: Schema.Int })
const AnyKey: Schema.Codec<Key, Key> = Schema.Any
const Rows = Table.schema(AnyKey, Row, { indexes: { byGroup: ({ group }) => [group], all: () => [] } })
type Rows = typeof Rows.Type
type Row = typeof Row.Type

const groups = 5

const filled = (keyOf: (id: number) => Key, length = 400) =>
  Table.fromIterable(Rows, Array.from({ length }, (_, id) => [keyOf(id), { group: id % groups, version: 0 }] as const))

const pageOf = (table: Rows, group: number) => Table.page(table, "byGroup", { prefix: [group], limit: 1000 }).entries

const assertSame = (found: ReadonlyArray<readonly [Key, Row]>, expected: ReadonlyArray<readonly [Key, Row]>) => {
  assert.strictEqual(found.length, expected.length)
  assert.isTrue(found.every(([key, row], at) => compare(key, expected[at]![0]) === 0 && row === expected[at]![1]))
}

it.each<(id: number) => Key>([Number, String, (id) => [id % 3, id], (id) => id % 2 ? [id] : String(id + 1)])(
  "each of many branching versions reads its own rows, after few or many writes (%#)",
  (keyOf) => {
    const random = new SeededRandom(7)
    const versions = [filled(keyOf)]
    const anyVersion = () => versions.at(-1 - random.between(0, Math.min(versions.length - 1, 3)))!
    const write = (table: Rows) => {
      const key = keyOf(random.between(0, 500))
      const kind = random.between(0, 9)
      const row = { group: random.between(0, groups - 1), version: versions.length }
      if (kind === 0) return Table.remove(table, key)
      return kind === 1
        ? Internal.of<Key, Row, Rows["~indexes"][0], never>(table, table.indexes, [[key, row]])
        : Table.set(table, key, row)
    }
    for (let step = 1; step < 150; step++) {
      let table = anyVersion()
      for (let left = random.between(0, step % 10 === 0 ? 200 : 12); left > 0; left--) table = write(table)
      if (step % 40 === 0) table = table.withoutAll([...table].slice(0, 30).map(([key]) => key))
      if (step % 3 !== 0) versions.push(table)
      for (const read of [table, anyVersion()]) {
        const group = random.between(0, groups - 1)
        assertSame(pageOf(read, group), [...read].filter(([, row]) => row.group === group))
      }
      if (step % 15 !== 0) continue
      let other = table
      const ranged = Array.from(Table.range(table, "all"), (entry) => {
        other = Table.set(write(other), keyOf(499), { group: 0, version: -1 })
        Table.first(other, "all")
        return entry
      })
      assertSame(ranged, [...table])
    }
  }
)

it("serves a page without the tree of rows, also after many writes and a discarded one", () => {
  let table = filled(String)
  pageOf(table, 0)
  for (let version = 1; version < 300; version++) {
    table = Table.set(table, String(version % 7 * groups), { group: 0, version })
    // A constructor passes the rows that it has parsed, even if they are the same.
    table = Internal.of(table, table.indexes, [...table].slice(0, 1))
  }
  pageOf(Table.set(table, "1", { group: 1, version: 1 }), 1)
  const expected = [...table].filter(([, { group }]) => group === 0)
  Object.defineProperty(table.root, "children", { get: () => assert.fail("the tree was read") })
  assertSame(pageOf(table, 0), expected)
})

it.each([null, new Date(0)])("leaves a key with %s to the schema, like a member that has read no index", (part) => {
  const table = filled((id) => [id, "a"])
  pageOf(table, 0)
  // The key is invalid on purpose.
  const key = [-1, part] as Key
  const row = { group: groups, version: 1 }
  assert.deepStrictEqual(pageOf(Table.set(table, key, row), groups), [[key, row]])
})

it("gives a small table no cache, and a version that is too old another one", () => {
  assert.isUndefined(Internal.cacheOf(filled(Number, minRows - 1)))
  const first = filled(Number)
  pageOf(first, 0)
  const cache = Internal.cacheOf(first)
  let last = first
  for (let version = 1; version <= 128; version++) last = Table.set(last, 0, { group: 0, version })
  assert.notStrictEqual(Internal.cacheOf(first), cache)
  assert.strictEqual(Internal.cacheOf(last), cache)
})

it("refuses rows beyond its capacity, reuses a freed slot, and starts anew after many refusals", () => {
  const cache = new RowCache(2)
  assert.deepStrictEqual(["a", "b", "c"].map((key) => cache.add([key, 1])), [0, 1, undefined])
  cache.replace("a", undefined)
  assert.strictEqual(cache.add(["c", 2]), 0)
  assert.deepStrictEqual([cache.get(0, "a"), cache.get(0, "c")], [undefined, ["c", 2]])
  const slots = Array.from({ length: 31 }, () => cache.add(["d", 3]))
  assert.deepStrictEqual([slots.indexOf(0), cache.get(0, "d"), cache.get(1, "b")], [30, ["d", 3], undefined])
})

it.each<[string, (table: Rows) => unknown, boolean]>([
  ["a page with a prefix", (table) => pageOf(table, 0), false],
  ["a range with a prefix", (table) => [...Table.range(table, "byGroup", { prefix: [0] })], false],
  ["a page", (table) => Table.page(table, "byGroup", { limit: 9 }), true],
  ["a range", (table) => [...Table.range(table, "byGroup")], true]
])("a write wakes a watch of %s that the cache has served", (_, query, isWhole) => {
  const sets = new ReadSets()
  let rows = filled(Number)
  let revision = 0
  query(rows)
  sets.advance({ rows }, revision, true)
  const wakes = (id: number) => {
    let isWoken = false
    // The view has the type of the state.
    const { reads, value } = sets.track({ rows }, (view) => query((view as { rows: Rows }).rows), undefined)
    assert.deepStrictEqual(value, query(Table.fromIterable(Rows, rows)))
    reads.subscribe(revision, () => isWoken = true)
    rows = Table.set(rows, id, { group: id % groups, version: ++revision })
    sets.advance({ rows }, revision, true)
    return isWoken
  }
  assert.deepStrictEqual([wakes(0), wakes(1), wakes(5)], [true, isWhole, true])
})
