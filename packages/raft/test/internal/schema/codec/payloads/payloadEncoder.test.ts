import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Option, Schema } from "effect"
import { Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { runInNewContext } from "node:vm"
import * as PayloadEncoder from "../../../../../src/internal/schema/codec/payloads/payloadEncoder.ts"

const { Any, Struct } = Schema
class Box extends Schema.Class<Box>("Box")({ data: Any }) {}

const places: ReadonlyArray<readonly [string, Schema.Codec<unknown, unknown>, (data: object) => unknown]> = [
  ["Schema.Any", Any, (data) => data],
  ["a value deep under Schema.Any", Any, (data) => ({ a: [{ b: data }] })],
  ["the result of toJSON", Any, (data) => ({ toJSON: () => [data] })],
  ["a class", Box, (data) => new Box({ data })],
  ["an Option", Schema.Option(Any), Option.some],
  ["a declared map", Schema.ReadonlyMap(Schema.String, Any), (data) => new Map([["a", data]])],
  ["an empty struct", Struct({}), (data) => ({ data })]
]

describe.each(places)("a payload with %s", (_, schema, wrap) => {
  const { encode } = PayloadEncoder.make(Struct({ value: schema }))

  it("is rejected if a Map or Set is there, of any realm", () => {
    for (const source of ["new Map([[1, 2]])", "new Map()", "new Set([1])"]) {
      assert.throws(() => encode({ value: wrap(runInNewContext(source)) }), /it would lose the (Map|Set) in /)
    }
  })

  it.each([
    ["new RangeError('declined')", "Error"],
    ["NaN", "NaN"],
    ["-Infinity", "-Infinity"],
    ["Uint8Array.of(1)", "Uint8Array"],
    ["new ArrayBuffer(1)", "ArrayBuffer"],
    ["/a/", "RegExp"],
    ["Promise.resolve(1)", "Promise"],
    ["new (class Secret { #text = 'a'; read() { return this.#text } })()", "Secret"]
  ])("is rejected with the field's name if %s is there", (source, name) => {
    const data = { list: [{ other: 1 }, runInNewContext(source)] }
    assert.throws(() => encode({ value: wrap(data) }), `it would lose the ${name} in "list[1]"`)
  })

  it("keeps the instances and omissions that lose no content", () => {
    const data = runInNewContext("[new (class { x = 1 })(), new (class {})(), Object(2), { a: undefined, b() {} }]")
    assert.include(JSON.stringify(encode({ value: wrap(data) })), `[{"x":1},{},2,{}]`)
  })

  it("turns a date into a string, and keeps a collection that has toJSON", () => {
    const listed = Object.assign(new Set(), { toJSON: () => "listed" })
    const json = JSON.stringify(encode({ value: wrap([new Date(0), listed]) }))
    assert.include(json, `["1970-01-01T00:00:00.000Z","listed"]`)
  })
})

class Carts extends Replicated.Service<Carts>()("app/Carts", {
  state: Any,
  commands: { Save: Replicated.command({ payload: { data: Any } }) },
  queries: { Load: Replicated.query({ payload: { data: Any }, success: Any }) }
}) {}

it.effect("no client sends a Map or an Error under Schema.Any", () =>
  TestCluster.scenario(
    Carts.toLayer(null, { Save: (_, { data }) => [data, undefined], Load: (data) => data }),
    (cluster) =>
      Effect.gen(function*() {
        for (const cart of [new Map([["tea", 2]]), new Error("declined")]) {
          const data = { cart }
          const save = Carts.use((carts) => carts.Save({ data }))
          for (const call of [cluster.leader.run(save), save, Carts.use((carts) => carts.Load({ data }))]) {
            const cause = yield* Effect.flip(Effect.sandbox<unknown, unknown, Carts>(call))
            assert.isTrue(Cause.hasDies(cause))
            assert.match(Cause.pretty(cause), /would lose the (Map|Error) in "cart".*Schema\.(ReadonlyMap|Defect)/)
          }
        }
        assert.isNull(yield* Carts.use((carts) => carts.Load({ data: 1 })))
      }).pipe(
        Effect.provide(Replicated.client([Carts], { members: [{ id: "n1", address: "n1" }] })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
  ))

it.effect("no remote client receives a Map under Schema.Any as an empty object", () =>
  TestCluster.scenario(
    Carts.toLayer(null, { Save: (state) => [state, undefined], Load: () => ({ cart: new Map([["tea", 2]]) }) }),
    (cluster) =>
      Effect.flip(Effect.sandbox(Carts.use((carts) => carts.Load({ data: 1 })))).pipe(
        Effect.map((cause) => assert.include(Cause.pretty(cause), `would lose the Map in "cart"`)),
        Effect.provide(Replicated.client([Carts], { members: [{ id: "n1", address: "n1" }] })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
  ))
