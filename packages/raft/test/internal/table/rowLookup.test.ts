import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import * as Table from "effect-raft/Table"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { compare, type Key } from "../../../src/internal/sortedMap/keyOrder.ts"

const Row = Schema.Struct({ group: Schema.Int, version: Schema.Int })
const AnyKey: Schema.Codec<Key, Key> = Schema.Any
const Rows = Table.schema(AnyKey, Row, { indexes: { byGroup: ({ group }) => [group] } })

it.each<(id: number) => Key>([Number, String, (id) => [id % 3, id]])(
  "each version of a table reads its own rows, whichever was read before (%#)",
  (keyOf) => {
    const random = new SeededRandom(3)
    const rowOf = (id: number, version: number) => ({ group: id % 7, version })
    const ids = Array.from({ length: 1000 }, (_, at) => 2 * at)
    const versions = [Table.fromIterable(Rows, ids.map((id) => [keyOf(id), rowOf(id, 0)] as const))]
    const anyVersion = () => versions[random.between(0, versions.length - 1)]!
    // The tables start just below the size at which their tree gains a level.
    for (let version = 1; version < 100; version++) {
      let changed = anyVersion()
      for (let change = 0; change < 5; change++) {
        const id = random.between(0, 2000)
        changed = change < 2 ? Table.remove(changed, keyOf(id)) : Table.set(changed, keyOf(id), rowOf(id, version))
      }
      versions.push(changed)
      for (const table of [changed, anyVersion()]) {
        const expected = [...table].filter(([, { group }]) => group === version % 7)
        const found = version % 2 === 0
          ? [...Table.range(table, "byGroup", { prefix: [version % 7] })]
          : Table.page(table, "byGroup", { prefix: [version % 7], limit: 2000 }).entries
        assert.strictEqual(found.length, expected.length)
        assert.isTrue(found.every(([key, row], at) => compare(key, expected[at]![0]) === 0 && row === expected[at]![1]))
      }
    }
  }
)

it("searches for a row only once, even if rows are updated", () => {
  let reads = 0
  const keys = Array.from({ length: 2000 }, (_, id) => Object.defineProperty([id], 0, { get: () => (reads++, id) }))
  const table = Table.fromIterable(Rows, keys.map((key, group) => [key, { group, version: 0 }] as const))
  assert.lengthOf([...Table.range(table, "byGroup")], 2000)
  const updated = Table.set(table, keys[5]!, { group: 5, version: 1 })
  reads = 0
  assert.strictEqual([...Table.range(updated, "byGroup")][5]?.[1].version, 1)
  assert.strictEqual(reads, 0)
})
