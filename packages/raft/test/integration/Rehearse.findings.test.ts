/** Tests that a finding reaches the report, whatever else the deploy or the log contains. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Migration, Replicated } from "effect-raft"
import { boom, call, type Definition, edit, enable, found, other, rehearse, service } from "../fixtures/RehearsedLog.ts"

const { Int, Struct } = Schema

describe("a step that disagrees with the handlers", () => {
  const Old = Struct({ sum: Int, calls: Int })
  const New = Struct({ ...Old.fields, double: Int })
  const deployed = service(
    Old,
    { sum: 0, calls: 0 },
    { edit: (state, n) => ({ ...state, sum: state.sum + n }), other: (state) => ({ ...state, calls: state.calls + 1 }) }
  )
  const migrations = [Migration.set("double", Int, { row: { sum: Int } }, ({ sum }) => 2 * sum)]
  const initial = { sum: 0, calls: 0, double: 0 }
  const forgetsDouble = (state: typeof New.Type, { n }: { readonly n: number }) =>
    [{ ...state, sum: state.sum + n }, undefined] as const
  const Edit = Replicated.command({ payload: { n: Int } })
  const log = [enable(), edit(3), other()]

  it.effect("is found before the result of a removed command replaces the state", () => {
    class Shop extends Replicated.Service<Shop>()("app/Shop", { state: New, commands: { Edit }, queries: {} }) {}
    const next = Shop.toLayer(initial, { Edit: forgetsDouble }, { migrations })
    return Effect.map(rehearse(deployed, next, log), (report) => {
      assert.deepStrictEqual(found(report), ["MigrationDisagrees 1"])
      assert.include(report.unchecked.join(), "1 call of app/Shop.Other could not be compared")
    })
  })

  it.effect("is found before the result of a rejected payload replaces the state", () => {
    const commands = { Edit, Other: Replicated.command({ payload: { n: Schema.String } }) }
    class Shop extends Replicated.Service<Shop>()("app/Shop", { state: New, commands, queries: {} }) {}
    const next = Shop.toLayer(initial, { Edit: forgetsDouble, Other: (state) => [state, undefined] }, { migrations })
    return Effect.map(rehearse(deployed, next, log), (report) => {
      assert.deepStrictEqual(found(report), ["MigrationDisagrees 1", "PayloadRejected 1"])
    })
  })

  it.effect("is found before each later correction of an edited handler", () => {
    const next = service(New, initial, { migrations, edit: (state, n) => forgetsDouble(state, { n })[0] })
    return Effect.map(rehearse(deployed, next, [enable(), other(), edit(3), other()]), (report) => {
      assert.deepStrictEqual(found(report), ["MigrationDisagrees 1", "UndeclaredEdit 2"])
    })
  })
})

describe("a mutated row", () => {
  const Rows = Schema.Array(Struct({ n: Int }))
  const rows = (options: Definition<typeof Rows.Type> = {}) => service(Rows, [], options)
  const mutate = (state: typeof Rows.Type, n: number) => (Object.assign(state[0] ?? {}, { n }), state)
  const add = (state: typeof Rows.Type, n: number) => [...state, { n }]

  it.effect("is found beside a new step", () =>
    Effect.gen(function*() {
      const next = rows({ other: add, edit: mutate, migrations: [Migration.remove("note")] })
      const report = yield* rehearse(rows({ other: add }), next, [enable(), other(1), edit(2)])
      assert.deepStrictEqual(found(report), ["MigrationDisagrees 1"])
    }))

  it.effect("is found beside a new version that throws", () =>
    Effect.gen(function*() {
      const next = rows({ other: mutate, version: 2, previousEdit: add, edit: () => boom() })
      const report = yield* rehearse(rows({ edit: add }), next, [enable(), edit(1), other(2)])
      assert.deepStrictEqual(found(report), ["HashDiffers 1", "NewVersionFails 1"])
    }))

  it.effect("is found beside a problem of another service", () =>
    Effect.gen(function*() {
      const stock = (initial: number) => service(Int, initial, { id: "app/Stock" })
      const report = yield* rehearse(
        [rows({ other: add }), stock(0)],
        [rows({ other: add, edit: mutate }), stock(1)],
        [enable(), other(1), edit(2)]
      )
      assert.deepStrictEqual(found(report), ["StartDiffers 1", "HashDiffers 1"])
    }))
})

it.effect("reports an unreadable state beside a changed migration of another service", () =>
  Effect.gen(function*() {
    const stock = (...migrations: Array<Migration.Migration>) =>
      service(Struct({ n: Int }), { n: 0 }, { id: "app/Stock", migrations })
    const deployed = [service<number>(Int, 0, { edit: () => 1 }), stock(Migration.remove("note"))]
    const next = [service<number>(Schema.Literals([0, 2]), 0), stock(Migration.remove("label"))]
    const { problems } = yield* rehearse(deployed, next, [enable(), edit()])
    assert.deepStrictEqual(problems.map(({ kind, service }) => `${service} ${kind}`), [
      "app/Stock MigrationChanged",
      "app/Shop RestoreFails"
    ])
  }))

describe("the calls that are not compared", () => {
  it.effect("include the deadline of a service that is never due while another one is", () =>
    Effect.gen(function*() {
      const dueAt = (id: string, at: number) =>
        service<number>(Int, 0, { id, due: (n) => n === 0 ? at : Infinity, onDue: () => 1 })
      const both = [dueAt("app/Shop", 5), dueAt("app/Stock", Infinity)]
      const report = yield* rehearse(both, both, [enable("app/Stock", "app/Shop+due", "app/Stock+due"), { time: 9 }])
      assert.deepStrictEqual(report.compared, [{ handler: "app/Shop.onDue", calls: 1 }])
      assert.include(report.unchecked, "The log never calls app/Stock.onDue.")
    }))

  it.effect("include the commands of other parts", () =>
    Effect.gen(function*() {
      const shop = service(Int, 0)
      const { unchecked } = yield* rehearse(shop, shop, [enable(), { command: Uint8Array.of(1, 2, 3) }])
      assert.include(unchecked, "1 call of SQL or another part did not run.")
    }))

  it.effect("are counted if the new version cannot restore the state", () =>
    Effect.gen(function*() {
      const timed = { due: (n: unknown) => n === 1 ? 0 : Infinity }
      const deployed = service<number>(Int, 0, { ...timed, onDue: () => 2 })
      const next = service<string>(Schema.String, "", { ...timed, onDue: () => "" })
      const report = yield* rehearse(deployed, next, [enable("app/Shop+due"), { time: 5 }, edit(), edit()], 1)
      assert.deepStrictEqual([found(report), report.compared], [["RestoreFails 1"], []])
      assert.include(report.unchecked.join(), "3 calls of app/Shop could not be compared")
    }))

  it.effect("include those that the deployed version lacks, and the handlers that the log never calls", () =>
    Effect.gen(function*() {
      const shop = service(Int, 0, { due: () => Infinity, onDue: (n) => n })
      const { unchecked } = yield* rehearse(shop, shop, [enable(), edit(), call("Gone")])
      assert.deepStrictEqual(unchecked, [
        "1 call of Gone had to be skipped, because the deployed version lacks that command or payload.",
        "The log never calls app/Shop.Other.",
        "The log never calls app/Shop.onDue."
      ])
    }))
})
