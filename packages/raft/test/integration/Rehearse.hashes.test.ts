/** Rehearses edits that look harmless, but change the hash that the members compare. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { call, enable, found, type Layer, rehearse } from "../fixtures/RehearsedLog.ts"

describe("an undefined field, or another order of a set, record or map", () => {
  const fields = {
    note: Schema.optional(Schema.String),
    tags: Schema.ReadonlySet(Schema.String),
    counts: Schema.Record(Schema.String, Schema.Int),
    owners: Schema.ReadonlyMap(Schema.String, Schema.Int)
  }
  const Row = Schema.Struct(fields)
  type Row = typeof Row.Type
  const rowOf = (keys: ReadonlyArray<string>): Row => {
    const entries = keys.map((key) => [key, 1] as const)
    return { tags: new Set(keys), counts: Object.fromEntries(entries), owners: new Map(entries) }
  }
  const [plain, sorted] = [rowOf(["b", "a"]), rowOf(["a", "b"])]
  const edits = [{ note: undefined }, { tags: sorted.tags }, { counts: sorted.counts }, { owners: sorted.owners }]
  const release = (edit: Partial<Row>, version = 1, previous?: Partial<Row>, isMigrated = false): Layer => {
    class Order extends Schema.Class<Order>("Order")(fields) {}
    const State = Schema.Struct({ last: Row, orders: Schema.Array(Order) })
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: State,
      commands: { Order: Replicated.command({ payload: {}, version }) },
      queries: {}
    }) {}
    const place = (own: Partial<Row>) => ({ orders }: typeof State.Type) =>
      [{ last: { ...plain, ...own }, orders: [...orders, new Order({ ...plain, ...own })] }, undefined] as const
    return Shop.toLayer(
      { last: rowOf(["a"]), orders: [] },
      { Order: place(edit) },
      {
        migrations: isMigrated ? [Migration.remove("other")] : [],
        ...previous && { previous: { Order: place(previous) } }
      }
    )
  }
  const calls = [enable(), call("Order"), call("Order")]
  const cases = [false, true].flatMap((isMigrated) =>
    edits.flatMap((edit) => [{ was: {}, is: edit, isMigrated }, { was: edit, is: {}, isMigrated }])
  )

  it.effect.each(cases)(
    "is reported without a new version (%#)",
    ({ is, isMigrated, was }) =>
      Effect.map(rehearse(release(was), release(is, 1, undefined, isMigrated), calls), (report) => {
        assert.deepStrictEqual(found(report), ["UndeclaredEdit 2"])
      })
  )

  it.effect.each(cases)(
    "passes as a declared edit (%#)",
    ({ is, isMigrated, was }) =>
      Effect.forEach(
        [was, undefined],
        (previous) =>
          Effect.map(rehearse(release(was), release(is, 2, previous, isMigrated), calls), (report) => {
            assert.deepStrictEqual(found(report), [], previous ? "with previous" : "without previous")
          })
      )
  )
})

it.effect("reports a new optional field that a deployed handler fills with undefined", () => {
  const release = (fields: {}, extra: {}): Layer => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", {
      state: Schema.Array(Schema.Struct({ id: Schema.Int, ...fields })),
      commands: { Order: Replicated.command({ payload: {} }) },
      queries: {}
    }) {}
    return Shop.toLayer([], { Order: (rows) => [[...rows, { id: 1, ...extra }], undefined] })
  }
  const next = release({ note: Schema.optional(Schema.String) }, { note: undefined })
  return Effect.map(rehearse(release({}, {}), next, [enable(), call("Order")]), (report) => {
    assert.deepStrictEqual(found(report), ["MigrationDisagrees 1"])
    assert.include(report.problems[0]?.example, "nothing becomes undefined")
    assert.include(report.problems[0]?.advice, "omit the key")
  })
})

it.effect.each([
  { edit: (row: { n: number }) => ({ n: -row.n }), problem: "UndeclaredEdit 1" },
  { edit: (row: { n: number }) => Object.assign(row, { n: 1 }), problem: "HashDiffers 1" }
])("reports a negative zero and a mutated row: $problem", ({ edit, problem }) => {
  class Shop extends Replicated.Service<Shop>()("app/Shop", {
    state: Schema.Struct({ row: Schema.Struct({ n: Schema.Finite }) }),
    commands: { Order: Replicated.command({ payload: {} }) },
    queries: {}
  }) {}
  const release = (change: typeof edit) =>
    Shop.toLayer({ row: { n: 5 } }, { Order: ({ row }) => [{ row: change(row) }, undefined] })
  return Effect.map(
    rehearse(release((row) => row), release(edit), [enable(), call("Order")], { row: { n: 0 } }),
    (report) => {
      assert.deepStrictEqual(found(report), [problem])
      assert.match(report.problems[0]?.example ?? "", /state.row.n: 0 becomes (-0|1)$/)
    }
  )
})
