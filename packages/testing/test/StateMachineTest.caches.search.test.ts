/** A query that fills a public cache field mutates the state. A `#private` cache field is safe. */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { Replicated } from "effect-raft"
import { isComplete } from "../../../test/fixtures/completeRun.ts"

class Item extends Schema.Class<Item>("Item")({ id: Schema.String }) {
  declare memo?: string
  #memo: string | undefined
  label(isPublic: boolean): string {
    return isPublic ? this.memo ??= this.id.toUpperCase() : this.#memo ??= this.id.toUpperCase()
  }
}
class Box extends Schema.Class<Box>("Box")({ item: Item }) {}

const run = (isNested: boolean, isPublic: boolean, seed: number) => {
  const row: Schema.Codec<unknown, unknown> = isNested
    ? Schema.Union([Box, Schema.Record(Schema.String, Schema.Unknown)])
    : Schema.Union([Item, Schema.Record(Schema.String, Schema.String)])
  class Items extends Replicated.Service<Items>()("test/Items", {
    state: Schema.Array(row),
    commands: { Add: Replicated.command({}) },
    queries: { Label: Replicated.query({ success: Schema.String }) }
  }) {}
  const labelOf = (value: unknown): string =>
    value instanceof Box ? labelOf(value.item) : value instanceof Item ? value.label(isPublic) : ""
  const layer = Items.toLayer([], {
    Add: (rows) => {
      const item = new Item({ id: "a" })
      return [[...rows.slice(-20), isNested ? new Box({ item }) : item], undefined]
    },
    Label: (rows) => labelOf(rows.at(-1))
  })
  return TestCluster.run(
    {
      service: Items,
      layer,
      model: { initial: 0, apply: (state: number) => [state, 0] as const },
      action: Random.nextBoolean,
      perform: (items, adds) => adds ? Effect.as(items.Add({}), 0) : Effect.as(items.Label({}), 0)
    },
    { seed, faults: 1 }
  )
}

it.each([false, true])("a run fails only if a query fills a public cache, nested: %s", (isNested) => {
  // Detection depends on the schedule. About half of all seeds detect the nested case.
  const seeds = [1, 2, 3, 4, 5, 6, 7, 8]
  const detecting = seeds.find((seed) => /diverged|cannot be encoded/.test(`${run(isNested, true, seed).why}`))
  assert.isDefined(detecting)
  for (const seed of isComplete ? seeds : [detecting]) assert.strictEqual(run(isNested, false, seed).verdict, "good")
})
