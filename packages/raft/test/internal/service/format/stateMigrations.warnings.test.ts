import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { atVersion, layerOf, type Migrations, restore } from "../../../fixtures/MigratedState.ts"

const State = Schema.Struct({ n: Schema.Finite })
const state = { n: 0 }

it.each<readonly [string, Migrations[number]]>([
  [`Migration.set("n", …) of app/App calls Math.random`, Migration.set("n", Schema.Finite, {}, () => Math.random())],
  ["Migration.convert(…) of app/App calls Date.now", Migration.convert(State, State, () => ({ n: Date.now() }))],
  ["Replicated.migrateFrom of app/App calls new Date()", Replicated.migrateFrom(State, () => ({ n: +new Date() }))]
])("warns that %s, until a snapshot has its result", async (warning, entry) => {
  const layer = layerOf(State, state, [entry])
  assert.include((await restore(layer, state)).logged.join(), warning)
  assert.isEmpty((await restore(layer, atVersion(2, state))).logged)
})

it("does not warn about a date that a step derives from the row", async () => {
  const step = Migration.set("n", Schema.Finite, { row: State.fields }, ({ n }) => new Date(n).getUTCFullYear())
  assert.isEmpty((await restore(layerOf(State, state, [step]), state)).logged)
})
