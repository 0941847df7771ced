/** A step may ignore stored fields, except inside the value that it replaces. */
import { assert, describe, it } from "@effect/vitest"
import { HashMap, Schema } from "effect"
import { Migration } from "effect-raft"
import { type Codec, errorOf, layerOf, restore } from "../../../fixtures/MigratedState.ts"

const { Int, Struct } = Schema
const Row = Struct({ n: Int })
const many = <A>(make: (at: number) => A) => Array.from({ length: 1200 }, (_, at) => make(at))

const ownIn = ([row, state]: ReadonlyArray<unknown>) => Object(row).own ?? Object(state).own

/** Each kind of value has a schema for its rows, and its JSON for a row. */
const kinds: ReadonlyArray<readonly [string, (row: Codec) => Codec, (row: object) => unknown]> = [
  ["a struct", (row) => row, (row) => row],
  ["an array", (row) => Schema.Array(row), (row) => [row]],
  ["a pair", (row) => Schema.Tuple([row, row]), (row) => [row, row]],
  ["a triple", (row) => Schema.Tuple([row, row, row]), (row) => [row, row, row]],
  ["a map", (row) => Schema.ReadonlyMap(Int, row), (row) => many((at) => [at, row])],
  ["a record", (row) => Schema.Record(Schema.String, row), (row) => Object.fromEntries(many((at) => [`k${at}`, row]))],
  ["a struct with an array", (row) => Struct({ rows: Schema.Array(row) }), (row) => ({ rows: [row] })],
  ["an Option", (row) => Schema.Option(Schema.Array(row)), (row) => ({ _tag: "Some", value: [row] })]
]

describe.each(kinds)("%s", (_, schemaOf, jsonOf) => {
  const [partial, whole] = [schemaOf(Row), schemaOf(Struct({ n: Int, note: Schema.String }))]
  const [value, stored] = [jsonOf({ n: 1 }), jsonOf({ n: 1, note: "fragile" })]
  const load = (fields: Record<string, Codec>, step: Migration.Migration, state: object) =>
    restore(layerOf(Schema.NullOr(Struct(fields)), null, [step]), state, 4096)

  it("is read without its undeclared fields", async () => {
    for (const side of ["row", "state"]) {
      const copy = Migration.set(
        "copy",
        partial,
        { [side]: { own: partial } },
        (...read) => ownIn(read)
      )
      const { json } = await load({ own: whole, copy: partial }, copy, { own: stored })
      assert.deepEqual(json, { own: stored, copy: value })
    }
  })

  it("is not replaced if that would lose them", async () => {
    for (const side of ["row", "state"]) {
      const keep = Migration.set(
        "own",
        partial,
        { [side]: { own: partial } },
        (...read) => ownIn(read)
      )
      assert.deepEqual((await load({ own: partial }, keep, { own: value })).json, { own: value })
      assert.match(await errorOf(load({ own: partial }, keep, { own: stored })), /every stored field of own.*note/)
    }
  })
})

it("a struct with a table is not replaced if the step omits one of its fields", async () => {
  const Part = Struct({ rows: Schema.HashMap(Int, Row) })
  const keep = Migration.set("own", Part, { row: { own: Part } }, ({ own }) => own)
  const layer = layerOf(Struct({ own: Part }), { own: { rows: HashMap.empty() } }, [keep])
  assert.match(await errorOf(restore(layer, { own: { rows: [], count: 1 } })), /every stored field of own.*count/)
})

it("a step that replaces a field of a row may read a part of another", async () => {
  const add = Migration.set("n", Int, { row: { n: Int, other: Row } }, ({ n, other }) => n + other.n)
  const State = Schema.Array(Struct({ n: Int, other: Struct({ n: Int, note: Schema.String }) }))
  const other = { n: 2, note: "kept" }
  assert.deepEqual((await restore(layerOf(State, [], [add]), [{ n: 1, other }])).json, [{ n: 3, other }])
})

it("a step replaces a value that fails a check", async () => {
  const round = Migration.set("n", Int, { row: { n: Int } }, ({ n }) => Math.round(n))
  assert.deepEqual((await restore(layerOf(Schema.Array(Row), [], [round]), [{ n: 1.25 }])).json, [{ n: 1 }])
})
