/** The checks of a list of steps follow each path through the later steps. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { layerOf, type Migrations } from "../../../fixtures/MigratedState.ts"

const { Int, Struct, TaggedStruct } = Schema
const { remove, rename } = Migration
const note = Schema.optionalKey(Int)
const State = Struct({
  rows: Schema.Array(Struct({ cents: Int, note })),
  events: Schema.Array(Schema.Union([
    TaggedStruct("Sold", { price: Struct({ cents: Int }) }),
    TaggedStruct("Listed", { cost: Struct({ cents: Int }) })
  ]))
})
const initial = { rows: [], events: [] }
const fill = (path: string) => Migration.set(path, Int, {}, () => 0)
const whole = Replicated.migrateFrom(Int, () => initial)

it.each<readonly [string, Migrations]>([
  ["removes the values of an optional field", [remove("rows.note")]],
  ["removes a field that a later step adds again", [remove("rows.cents"), fill("rows.cents")]],
  ["fills a field that is renamed in one variant", [fill("events.cost.cents"), rename("events:Sold.cost", "price")]],
  ["fills a field of a variant, which is then renamed", [fill("events:Sold.sum.cents"), rename("events.sum", "price")]],
  ["makes an optional field required after a migrateFrom", [
    whole,
    Migration.set("rows.cents", Int, { row: { cents: note } }, ({ cents = 0 }) => cents)
  ]]
])("accepts a list that %s", (_, steps) => assert.doesNotThrow(() => layerOf(State, initial, steps)))

it.each<readonly [string, Migrations]>([
  [`has no "rows.cent"`, [fill("lines.cent"), rename("lines", "rows")]],
  [`has no "events:Sold.price.cent"`, [fill("events:Sold.sum.cent"), rename("events:Sold.sum", "price")]],
  [`has no "events:Sold.price.cent"`, [fill("events:Sold.sum.cent"), rename("events.sum", "price")]],
  [`still requires "rows.cents"`, [remove("lines.cents"), rename("lines", "rows")]],
  ["would skip the result", [whole, Migration.set("rows.note", note, { row: { note } }, ({ note = 0 }) => 2 * note)]],
  ["would skip the result", [
    whole,
    Migration.set("rows", State.fields.rows, { state: { rows: State.fields.rows } }, (_, { rows }) => rows.slice(1))
  ]]
])(
  "rejects a list with the message %s",
  (message, steps) => assert.throws(() => layerOf(State, initial, steps), message)
)
