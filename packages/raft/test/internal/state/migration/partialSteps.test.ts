import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
import { Migration, Table } from "effect-raft"
import { partialSteps } from "../../../../src/internal/state/migration/partialSteps.ts"
import type { Codec } from "../../../fixtures/MigratedState.ts"

const { Array: List, Int, Json, Struct, TaggedStruct } = Schema
const Point = Struct({ n: Int })
const Part: Codec = Struct({
  n: Int,
  note: Schema.optionalKey(Int),
  cost: Point,
  parts: List(Schema.suspend(() => Part))
})
const Term: Codec = Schema.Union([
  TaggedStruct("Number", { n: Int }),
  TaggedStruct("Sum", { left: Schema.suspend(() => Term), right: Schema.suspend(() => Term) })
])
class Person extends Schema.Class<Person>("Person")({
  n: Int,
  boss: Schema.Option(Schema.suspend((): Codec => Person))
}) {}

const state = Struct({
  kits: List(Part.annotate({ title: "Kit" })),
  term: Term,
  people: Table.schema(Int, Person, { indexes: {} }),
  legs: List(Schema.Tuple([Point, Point])),
  span: Schema.Tuple([Point, Point]),
  points: Schema.ReadonlyMap(Struct({ id: Int }), Point),
  box: Struct({ box: Struct({ box: Point }) })
})

const scale = (path: string) => Migration.set(path, Int, { row: { n: Int } }, ({ n }) => n * 100)
const replace = (path: string) => Migration.set(path, Json, {}, () => null)
const check = (migrations: ReadonlyArray<Migration.Migration>, from = 0, schema: Codec = state) =>
  partialSteps({ described: { id: "app/Shop", state: schema }, migrations }, from)

it.each<readonly [string, ReadonlyArray<Migration.Migration>, ReadonlyArray<string>]>([
  ["a tree", [scale("kits.n")], ["kits.parts.n"]],
  ["two levels of a tree", [scale("kits.parts.n")], ["kits.parts.parts.n"]],
  ["a struct inside a tree", [scale("kits.cost.n")], ["kits.parts.cost.n"]],
  ["a tree of variants", [scale("term:Number.n")], ["term.left:Number.n"]],
  ["a table of recursive classes", [scale("people.n")], ["people.boss.n"]],
  ["a renamed field of a tree", [Migration.rename("kits.m", "n")], ["kits.parts.m"]],
  ["a tree that is renamed later", [scale("sets.n"), Migration.rename("sets", "kits")], ["kits.parts.n"]],
  ["pairs", [scale("legs.n")], ["legs"]],
  ["a tree with a step for its branches", [scale("kits.n"), replace("kits.parts")], []],
  ["a tree with steps for both branches", [scale("term:Number.n"), replace("term.left"), replace("term.right")], []],
  ["a whole tree", [replace("kits")], []],
  ["an optional field of the top level", [Migration.set("kits.note", Schema.optionalKey(Int), {}, () => 1)], []],
  ["a pair outside an array", [scale("span.n")], []],
  ["the values of a map", [scale("points.n")], []],
  ["nested structs with one name", [scale("box.box.box.n")], []]
])("finds what a step misses in %s", (_, migrations, missed) => {
  assert.deepStrictEqual(check(migrations).map((each) => each.missed), missed)
})

it("reports only new entries, with the field to set instead", () => {
  assert.deepStrictEqual(check([scale("kits.n"), replace("kits.parts"), scale("kits.cost.n"), scale("legs.n")], 2), [
    { _tag: "Tree", entry: 3, step: `Migration.set("kits.cost.n", …)`, missed: "kits.parts.cost.n", around: "kits" },
    { _tag: "Pair", entry: 4, step: `Migration.set("legs.n", …)`, missed: "legs", around: "legs" }
  ])
})

it("finds the lower levels of a state that is itself a tree", () => {
  assert.deepInclude(check([scale("n")], 0, Part)[0], { missed: "parts.n", around: "" })
})
