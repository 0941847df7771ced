/** Steps on stored states that have more, or fewer, fields than the steps expect. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Migration, Table } from "effect-raft"
import { type Codec, errorOf, layerOf, type Migrations, restore } from "../../../fixtures/MigratedState.ts"

const { Int, Struct } = Schema
const Items = Table.schema(Schema.String, Struct({ cents: Int }), { indexes: {} })
const migrate = async (state: Codec, initial: unknown, steps: Migrations, stored: unknown) =>
  (await restore(layerOf(state, initial, steps), stored)).json

describe("a stored table that no step removes, and that the schema lacks", () => {
  const Shop = Struct({ items: Items })
  const stored = { items: [["a", { cents: 1 }]], orders: [["b", { cents: 2 }]] }
  const steps = [
    ["a field step", Migration.remove("items.views")],
    ["a conversion", Migration.convert(Shop, Shop, (shop) => shop)]
  ] as const
  const shopWith = (step: Migration.Migration) => layerOf(Shop, { items: Table.empty(Items) }, [step])

  it.each(steps)("is refused after %s", async (_, step) => {
    assert.include(await errorOf(restore(shopWith(step), stored)), `Migration.remove("orders")`)
  })

  it.each(steps)("is dropped with a warning after %s, in a snapshot of the legacy rule", async (_, step) => {
    const { json, logged } = await restore(shopWith(step), stored, 7, [])
    assert.deepEqual(json, { items: stored.items })
    assert.match(logged.join(), /was dropped: the field "orders"/)
  })
})

describe("the result of a step", () => {
  const Row = Struct({ id: Int, note: Schema.optionalKey(Schema.String) })

  it("is absent if an optional field has no value", async () => {
    const note = Schema.String.pipe(Schema.OptionFromOptionalKey)
    const blankToNone = (path: string) =>
      Migration.set(path, note, { row: { note } }, (row) => Option.filter(row.note, (text) => text !== ""))
    const State = Struct({ ...Row.fields, rows: Schema.Array(Row) })
    const stored = { id: 0, note: "", rows: [{ id: 1, note: "" }, { id: 2, note: "kept" }] }
    assert.deepEqual(
      await migrate(State, { id: 0, rows: [] }, [blankToNone("note"), blankToNone("rows.note")], stored),
      { id: 0, rows: [{ id: 1 }, { id: 2, note: "kept" }] }
    )
  })

  it.each(["own", "rows.own"])("at %s keeps a field that the first member of a union lacks", async (path) => {
    const Ambiguous = Schema.Union([Struct({ a: Int }), Struct({ a: Int, b: Int })])
    const State = Struct({ own: Ambiguous, rows: Schema.Array(Struct({ own: Ambiguous })) })
    const stored = { own: { a: 0 }, rows: [{ own: { a: 0 } }] }
    for (const value of [{ a: 1, b: 2 }, { a: 1, b: 2, undeclared: 3 }, { a: 1, b: 2.5 }]) {
      const migrated = await migrate(State, stored, [Migration.set(path, Ambiguous, {}, () => value)], stored)
      assert.include(JSON.stringify(migrated), `{"a":1,"b":${value.b}}`)
    }
  })

  it("is not shared between rows", async () => {
    const [Limits, shared] = [Struct({ max: Int }), { max: 1 }]
    const steps = [
      Migration.set("limits", Schema.Unknown, {}, () => shared),
      Migration.set("limits.max", Int, { row: { max: Int } }, ({ max }) => max + 1)
    ]
    const migrated = await migrate(Schema.Array(Struct({ limits: Limits })), [], steps, [{}, {}, {}])
    assert.deepEqual(migrated, Array.from({ length: 3 }, () => ({ limits: { max: 2 } })))
  })

  it("fills a new top-level field with its constant, and not with the initial value", async () => {
    const steps = [Migration.set("fee", Int, {}, () => 3)]
    const migrated = await migrate(Struct({ total: Int, fee: Int }), { total: 0, fee: 9 }, steps, { total: 1 })
    assert.deepEqual(migrated, { total: 1, fee: 3 })
  })

  it("goes inside a state that is an Option", async () => {
    const steps = [Migration.set("fee", Int, { row: { total: Int } }, ({ total }) => 2 * total)]
    const State = Schema.Option(Struct({ total: Int, fee: Int }))
    const some = (value: object) => ({ _tag: "Some", value })
    assert.deepEqual(await migrate(State, Option.none(), steps, some({ total: 1 })), some({ total: 1, fee: 2 }))
    assert.deepEqual(await migrate(State, Option.none(), steps, { _tag: "None" }), { _tag: "None" })
  })
})

it("a rename leaves a row without the field alone", async () => {
  const State = Schema.Array(Struct({ note: Schema.optionalKey(Schema.String) }))
  const stored = [{}, { memo: "a" }, { note: "b" }]
  assert.deepEqual(await migrate(State, [], [Migration.rename("memo", "note")], stored), [{}, { note: "a" }, stored[2]])
})

it.each([0, "", false, null])("a rename treats %j as a value", async (value) => {
  const rename = (row: object) =>
    migrate(Schema.Array(Struct({ note: Schema.Json })), [], [Migration.rename("memo", "note")], [row])
  assert.deepEqual(await rename({ memo: value }), [{ note: value }])
  assert.include(await errorOf(rename({ memo: 1, note: value })), "exists already")
})

it("a step keeps the key __proto__ of a record", async () => {
  const State = Schema.Record(Schema.String, Struct({ b: Int }))
  const migrated = await migrate(State, {}, [Migration.rename("*.a", "b")], JSON.parse(`{"__proto__":{"a":1}}`))
  assert.strictEqual(JSON.stringify(migrated), `{"__proto__":{"b":1}}`)
})

it("a stack overflow in a step is not blamed on the step, because other nodes may have a larger stack", async () => {
  const overflow = (): number => {
    throw new RangeError("Maximum call stack size exceeded")
  }
  const steps = [Migration.set("n", Int, {}, overflow)]
  assert.notInclude(await errorOf(migrate(Struct({ n: Int }), { n: 0 }, steps, { n: 1 })), "Correct the step")
})

describe("a snapshot that predates a field", () => {
  const Sum = Struct({ cents: Int })
  const fill = (path: string) => Migration.set(path, Int, { state: { total: Int } }, (_, { total }) => total)
  const scale = (path: string) => Migration.set(path, Int, { row: { cents: Int } }, ({ cents }) => 100 * cents)

  it("is not converted without the former initial value", async () => {
    const State = Struct({ total: Int, fee: Int })
    const load = (fee: Schema.Codec<number, unknown>) =>
      migrate(State, { total: 0, fee: 9 }, [Migration.convert(Struct({ total: Int, fee }), State, (old) => old)], {
        total: 1
      })
    assert.match(await errorOf(load(Int)), /lacks fee.*withDecodingDefaultKey/)
    assert.deepEqual(await load(Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(5)))), { total: 1, fee: 5 })
  })

  it("supplies the initial value under the field's later name", async () => {
    const steps = [fill("items.cents"), Migration.rename("total", "sum")]
    const State = Struct({ items: Items, sum: Int })
    const migrated = await migrate(State, { items: Table.empty(Items), sum: 7 }, steps, { items: [["a", {}]] })
    assert.deepEqual(migrated, { items: [["a", { cents: 7 }]], sum: 7 })
  })

  it("does not take the initial value of another field", async () => {
    const State = Struct({ other: Sum, sum: Struct({ cents: Int, fee: Int }), total: Int })
    const initial = { other: { cents: 1 }, sum: { cents: 0, fee: 5 }, total: 0 }
    const migrated = await migrate(State, initial, [fill("sum.cents")], { total: 2 })
    assert.deepEqual(migrated, { other: { cents: 1 }, sum: { cents: 2, fee: 5 }, total: 2 })
  })

  it("does not supply an initial value that a later conversion would convert again", async () => {
    const State = Struct({ items: Items, total: Int })
    const steps = [fill("items.cents"), Migration.convert(State, State, (old) => ({ ...old, total: 100 * old.total }))]
    const migrated = migrate(State, { items: Table.empty(Items), total: 700 }, steps, { items: [["a", {}]] })
    assert.include(await errorOf(migrated), `Migration.set("items.cents", …), entry 1 of \`migrations\`, failed`)
  })

  it("computes a part of it, although a later step converts another field", async () => {
    const State = Struct({ sum: Sum, fee: Sum, total: Int })
    const initial = { sum: { cents: 0 }, fee: { cents: 0 }, total: 0 }
    const migrated = await migrate(State, initial, [fill("sum.cents"), scale("fee.cents")], {
      fee: { cents: 1 },
      total: 2
    })
    assert.deepEqual(migrated, { sum: { cents: 2 }, fee: { cents: 100 }, total: 2 })
  })

  it("is refused if a later step converts or renames a part of that field", async () => {
    const State = Struct({ sums: Struct({ net: Sum }), total: Int })
    const load = (steps: Migrations) => migrate(State, { sums: { net: { cents: 0 } }, total: 0 }, steps, { total: 2 })
    const renamed = [fill("sums.gross.cents"), Migration.rename("sums.gross", "net")]
    const converted = [fill("all.net.cents"), Migration.rename("all", "sums"), scale("sums.net.cents")]
    assert.include(await errorOf(load(renamed)), "the stored state predates sums")
    assert.include(await errorOf(load(converted)), "the stored state predates all")
  })
})

describe("a large table", () => {
  const State = Struct({ rows: Schema.Array(Struct({ n: Int })), sum: Int })
  const rows = Array.from({ length: 3000 }, (_, n) => ({ n }))
  const edit = (compute: (n: number) => number) =>
    Migration.set("rows.n", Int, { row: { n: Int } }, ({ n }) => compute(n))
  const sum = Migration.set(
    "sum",
    Int,
    { state: { rows: State.fields.rows } },
    (_, state) => state.rows.reduce((all, { n }) => all + n, 0)
  )
  const load = (steps: Migrations) => restore(layerOf(State, { rows: [], sum: 0 }, steps), { rows }, 4096)

  it("is edited once, although a later step reads it", async () => {
    const { json } = await load([edit((n) => n + 1), sum])
    assert.deepEqual(json, { sum: 3000 * 3001 / 2, rows: rows.map(({ n }) => ({ n: n + 1 })) })
  })

  it("is edited once inside a row, although a later step reads it", async () => {
    const Tenants = Schema.Array(Struct({ rows: Schema.Array(Struct({ n: Int, text: Schema.String })) }))
    const tenantsOf = (n: number) => [{ rows: Array.from({ length: 200 }, () => ({ n, text: "x".repeat(1000) })) }]
    const steps = [
      Migration.set("tenants.rows.n", Int, { row: { n: Int } }, ({ n }) => n + 1),
      Migration.set("first", Int, { state: { tenants: Tenants } }, (_, { tenants }) => tenants[0]?.rows[0]?.n ?? 0)
    ]
    const layer = layerOf(Struct({ tenants: Tenants, first: Int }), { tenants: [], first: 0 }, steps)
    assert.deepEqual((await restore(layer, { tenants: tenantsOf(1) }, 4096)).json, { tenants: tenantsOf(2), first: 2 })
  })

  it("names the failing step and row, and not the later step that reads it", async () => {
    const error = await errorOf(load([edit((n) => n === 2999 ? assert.fail("no") : n), sum]))
    assert.match(error, /version: Migration\.set\("rows\.n", …\), entry 1 of `migrations`, failed for the row 2999: no/)
  })
})

it.each([
  { schema: Schema.optionalKey(Schema.String), stored: {} },
  // A deployed step must keep this result.
  { schema: Schema.optional(Schema.String), stored: { zip: null } }
])("stores the result undefined as $stored, in a row and at the top level", async ({ schema, stored }) => {
  const Guest = Schema.Struct({ zip: Schema.optional(Schema.String) })
  const steps = [Migration.set("zip", schema, {}, () => undefined)]
  assert.deepEqual((await restore(layerOf(Schema.Array(Guest), [], steps), [{ zip: "1" }])).json, [stored])
  assert.deepEqual((await restore(layerOf(Guest, {}, steps), { zip: "1" })).json, stored)
})

it("rejects the result undefined for a required field", async () => {
  const step = Migration.set<Codec>("zip", Schema.String, {}, () => undefined)
  const layer = layerOf(Schema.Struct({ zip: Schema.String }), { zip: "" }, [step])
  assert.include(await errorOf(restore(layer, { zip: "1" })), "entry 1 of `migrations`, failed")
})
