import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Table } from "effect-raft"
import * as Collisions from "../../../src/internal/table/collisions.ts"

const Pairs = Table.schema(Schema.Tuple([Schema.String, Schema.Int]), Schema.Int, { indexes: {} })
const build = (...ids: Array<number>) => Table.fromIterable(Pairs, ids.map((id) => [["a", id], 0] as const))

it("counts the overwritten rows of all tables, and names the first repeated key", () => {
  const [, found] = Collisions.watch(() => [build(1, 2), build(3, 2, 1, 2, 2), build(5, 5)])
  assert.deepStrictEqual([found?.count, found?.key[1]], [3, ["a", 2]])
})

it("ignores the tables that are built before and after", () => {
  build(1, 1)
  assert.throws(() => Collisions.watch(() => assert.fail(String(build(1, 1).size))))
  assert.isUndefined(Collisions.watch(() => build(1, 2))[1])
})

it("sees the tables of another copy of the package", async () => {
  const copy = await import(new URL("../../../src/internal/table/collisions.ts?copy", import.meta.url).href)
  assert.notStrictEqual(copy.watch, Collisions.watch)
  assert.strictEqual(copy.watch(() => build(1, 1))[1]?.count, 1)
})
