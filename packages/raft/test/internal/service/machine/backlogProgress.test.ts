import { assert, it } from "@effect/vitest"
import { Chunk, HashMap, HashSet, Schema } from "effect"
import { SortedMap, Table } from "effect-raft"
import { hasConsumed } from "../../../../src/internal/service/machine/backlogProgress.ts"

const Lots = Table.schema(Schema.Int, Schema.Struct({ at: Schema.Int, calls: Schema.Int }), {
  indexes: { byClosing: ({ at }) => at > 0 ? [at] : undefined }
})
const lots = Array.from({ length: 3000 }).reduce<typeof Lots.Type>(
  (all, _, id) => Table.set(all, id, { at: 100, calls: 0 }),
  Table.empty(Lots)
)
const closed = Table.set(lots, 0, { at: 0, calls: 1 })
const rewritten = Table.set(lots, 0, { at: 100, calls: 1 })
const queueOf = (...keys: Array<[number, string]>) => SortedMap.fromIterable(keys.map((key) => [key, null] as const))
const throwing = {
  get field(): never {
    throw new Error("a bug")
  }
}

it.each<readonly [string, unknown, unknown]>([
  ["a row is removed", lots, Table.remove(lots, 0)],
  ["a row leaves its index", { lots }, { lots: closed }],
  ["a row gets a later deadline", { lots }, { lots: Table.set(lots, 0, { at: 200, calls: 1 }) }],
  ["a tenant's row leaves its index", HashMap.make(["a", lots]), HashMap.make(["a", closed])],
  ["a sorted map gets a later key", queueOf([1, "a"], [1, "b"]), queueOf([2, "a"], [1, "b"])],
  ["an item moves to another array", { done: [], open: [1, 2] }, { done: [1], open: [2] }],
  ["a record shrinks", { a: 1, b: 1 }, { b: 1 }],
  ["a hash map shrinks", HashMap.make([1, 1]), HashMap.empty()],
  ["a hash set shrinks", HashSet.make(1), HashSet.empty()],
  ["a chunk shrinks", Chunk.make(1), Chunk.empty()],
  ["a set shrinks", new Set([1]), new Set()]
])("is progress if %s", (_, before, after) => assert.isTrue(hasConsumed(before, after)))

it.each<readonly [string, unknown, unknown]>([
  ["the state is copied", { lots }, { lots }],
  ["a row stays due, and an event is appended", { lots, events: [] }, { lots: rewritten, events: [1] }],
  ["a bounded history moves on", queueOf([1, "a"], [2, "a"]), queueOf([2, "a"], [3, "a"])],
  ["a getter throws", { field: 1 }, throwing]
])("is no progress if %s", (_, before, after) => assert.isFalse(hasConsumed(before, after)))
