import { assert, it } from "@effect/vitest"
import { Option, Schema } from "effect"
import * as Table from "effect-raft/Table"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import type { Key } from "../../../src/internal/sortedMap/keyOrder.ts"
import { newEntries } from "../../../src/internal/sortedMap/mapDiff.ts"
import { Table as Internal } from "../../../src/internal/table/table.ts"

const AnyKey: Schema.Codec<Key, Key> = Schema.Any
const Rows = Table.schema(AnyKey, Schema.Struct({ n: Schema.Int }), { indexes: { byN: ({ n }) => [n] } })
type Rows = typeof Rows.Type

const stored = (table: Rows): Rows => {
  table.flatIndexes()
  Internal.markStored(table)
  return table
}

const filled = (length: number, keyOf: (id: number) => Key) =>
  stored(Table.fromIterable(Rows, Array.from({ length }, (_, id) => [keyOf(id), { n: id }] as const)))

it.each<(id: number) => Key>([(id) => id === 1 ? -0 : id, String, (id) => [id % 3, id]])(
  "reports the changes that a comparison of the trees finds, in the same order (%#)",
  (keyOf) => {
    const random = new SeededRandom(5)
    const versions = [filled(90, keyOf)]
    const anyVersion = () => versions[random.between(Math.max(0, versions.length - 4), versions.length - 1)]!
    for (let command = 0; command < 600; command++) {
      const before = anyVersion()
      const lastId = command % 2 === 0 ? 3 : 150
      let after = before
      for (let left = random.between(0, command % 5 === 0 ? 40 : 8); left > 0; left--) {
        const key = keyOf(random.between(0, lastId))
        const kind = random.between(0, 40)
        const old = Option.getOrElse(Table.get(kind % 2 === 0 ? before : after, key), () => ({ n: 0 }))
        if (kind < 8) after = Table.remove(after, key)
        else if (kind < 16) after = Table.set(after, key, old)
        else if (kind < 20) after = Internal.of(after, after.indexes, [[key, old]])
        else if (kind === 20) after = after.withoutAll([...after].slice(-8).map(([each]) => each))
        else after = Table.set(after, key, { n: random.between(0, 99) })
      }
      for (const base of [before, anyVersion()]) {
        assert.deepStrictEqual(Internal.changes(base, after), newEntries(base.root, after.root))
      }
      assert.deepStrictEqual([...Table.range(after, "byN")], [...Table.range(Table.fromIterable(Rows, after), "byN")])
      versions.push(stored(after))
    }
  }
)

it("reads no tree for the changes of up to 16 keys, until the log is dropped", () => {
  const before = filled(100, Number)
  const written = (count: number) =>
    Array.from({ length: 2 * count }, (_, at) => at % count).reduce((all, id) => Table.set(all, id, { n: -1 }), before)
  const readsTree = (after: Rows) => {
    let isRead = false
    const { keys } = after.root
    Object.defineProperty(after.root, "keys", { get: () => (isRead = true, keys) })
    Internal.changes(before, after)
    return isRead
  }
  assert.isFalse(readsTree(written(16)))
  assert.isFalse(readsTree(Internal.of(written(1), before.indexes, [...before].slice(50, 52))))
  assert.isTrue(readsTree(written(17)))
  const dropped = written(1)
  Internal.dropLog(dropped)
  assert.isTrue(readsTree(dropped))
})
