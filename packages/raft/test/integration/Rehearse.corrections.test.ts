/** Tests that the correction of a migrated state neither hides a problem nor invents one. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Migration } from "effect-raft"
import * as Advice from "../../src/shared/DeployAdvice.ts"
import { blamed, edit, enable, found, other, rehearse, service } from "../fixtures/RehearsedLog.ts"

const { Int, Struct } = Schema

describe("a step that converts two fields in place", () => {
  const State = Struct({ income: Int, costs: Int })
  const initial = { income: 0, costs: 0 }
  const booking = (amountOf: (n: number) => number) => (state: typeof State.Type, n: number) =>
    n > 0 ? { ...state, income: state.income + amountOf(n) } : { ...state, costs: state.costs - amountOf(n) }
  const deployed = service(State, initial, { edit: booking((n) => n) })
  const migrations = [
    Migration.convert(State, State, ({ costs, income }) => ({ income: 100 * income, costs: 100 * costs }))
  ]
  const inCents = (amountOf: (n: number) => number, income = 0) =>
    service(State, { ...initial, income }, { edit: booking(amountOf), migrations })

  it.effect("passes if one handler writes them in separate calls", () =>
    Effect.map(
      rehearse(deployed, inCents((n) => 100 * n), [enable(), edit(1), edit(-2)]),
      (report) => assert.deepStrictEqual(found(report), [])
    ))

  it.effect("is blamed if it agrees with the first call, but not with a later one", () =>
    Effect.map(rehearse(deployed, inCents(() => 100), [enable(), edit(1), edit(2)]), (report) => {
      assert.deepStrictEqual(found(report), ["MigrationDisagrees 1"])
      assert.strictEqual(report.problems[0]?.advice, Advice.alignStepAndHandlers)
    }))

  it.effect("does not hide another initial state", () =>
    Effect.map(
      rehearse(deployed, inCents((n) => 100 * n, 5), [enable(), edit(1)]),
      (report) => assert.deepStrictEqual(found(report), ["StartDiffers 1"])
    ))
})

it.effect("finds later edits, and blames no step, once a state is too large to transfer after each call", () => {
  const Old = Struct({ sum: Int, calls: Int, ballast: Schema.String })
  const New = Struct({ ...Old.fields, double: Int })
  // The first three calls transfer the state twice each, which exceeds the limit of 32 MiB.
  const initial = { sum: 0, calls: 0, ballast: "x".repeat(5.5 * 1024 * 1024) }
  const next = service(
    New,
    { ...initial, double: 0 },
    {
      edit: (state, n) => ({ ...state, sum: state.sum + n, double: state.double + 2 * n }),
      other: (state) => ({ ...state, calls: state.calls + 1 }),
      migrations: [Migration.set("double", Int, { row: { sum: Int } }, ({ sum }) => 2 * sum)]
    }
  )
  return Effect.map(
    rehearse(service(Old, initial), next, [enable(), edit(), edit(), edit(), edit(), other()]),
    (report) => {
      assert.deepStrictEqual(found(report), ["UndeclaredEdit 4", "UndeclaredEdit 1"])
      assert.deepStrictEqual(blamed(report), ["app/Shop.Edit", "app/Shop.Other"])
      assert.include(report.unchecked.join(), "The migration of app/Shop was not compared with all calls")
    }
  )
})
