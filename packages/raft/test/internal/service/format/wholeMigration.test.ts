/** A `migrateFrom` whose input or result does not fit its schema. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Replicated } from "effect-raft"
import { type Codec, errorOf, layerOf, restore } from "../../../fixtures/MigratedState.ts"

const { Int, Struct } = Schema
const Old = Struct({ total: Int })
const migrate = (schema: Codec, initial: unknown, result: unknown, stored: unknown = { total: 1 }) =>
  restore(layerOf(schema, initial, [Replicated.migrateFrom(Old, () => result)]), stored)

it("warns about a result that its schema stores only in part", async () => {
  const { json, logged } = await migrate(Schema.Record(Int, Int), {}, { 7: 1, "007": 1 })
  assert.deepEqual(json, { 7: 1 })
  assert.match(logged.join(), /in the result of the migration for state version 1 .*"007"/)
})

it("refuses a result from which a union would drop a field", async () => {
  const State = Schema.Union([Struct({ a: Int }), Struct({ a: Int, b: Int })])
  assert.include(await errorOf(migrate(State, { a: 0 }, { a: 1, b: 2.5 })), "would lose the field b")
})

it("names the entry whose schema does not match the stored state", async () => {
  const error = await errorOf(migrate(Int, 0, 0, { total: "one" }))
  assert.include(error, "does not match the schema of entry 1 of `migrations`")
})
