/** Rehearses edits of a service with leases. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Leases, Migration } from "effect-raft"
import { boom, call, edit, found, rehearse, seal, service } from "../fixtures/RehearsedLog.ts"

interface Release {
  readonly step?: () => number
  readonly version?: number
  readonly previous?: () => number
  readonly migrations?: ReadonlyArray<Migration.Migration>
}

const counting = (by: () => number) => <S extends { down: number }>(state: S): S => ({
  ...state,
  down: state.down + by()
})

const grant = (leases: Leases.Leases, n: number) => Leases.grant(leases, `agent ${n}`, "10 seconds")[0]

const release = ({ migrations = [], previous, step = () => 1, version = 1 }: Release = {}) =>
  service(
    Schema.Struct({ alive: Leases.schema({ version }), down: Schema.Int }),
    { alive: Leases.empty, down: 0 },
    {
      edit: (state, n) => ({ ...state, alive: grant(state.alive, n) }),
      onOutcome: { alive: counting(step) },
      previousOutcome: { alive: previous && counting(previous) },
      migrations
    }
  )

const renamed = (migrations: ReadonlyArray<Migration.Migration>, step = () => 1) =>
  service(
    Schema.Struct({ agents: Leases.schema(), down: Schema.Int }),
    { agents: Leases.empty, down: 0 },
    {
      edit: (state, n) => ({ ...state, agents: grant(state.agents, n) }),
      onOutcome: { agents: counting(step) },
      migrations
    }
  )

const log = [seal(), edit(1), edit(2)]

it.effect("an undeclared edit of onOutcome is found without a logged expiry, and its remedy passes", () =>
  Effect.gen(function*() {
    const report = yield* rehearse(release(), release({ step: () => 2 }), log)
    assert.deepStrictEqual(found(report), ["UndeclaredEdit 2"])
    assert.match(report.problems[0]?.example ?? "", /^the expiry of a stored lease: /)
    assert.match(report.problems[0]?.advice ?? "", /`version: 2` on the `Leases.schema` of alive.*previousOutcome/)
    const declared = release({ step: () => 2, version: 2, previous: () => 1 })
    assert.deepStrictEqual(found(yield* rehearse(release(), declared, log)), [])
  }))

it.effect("the edit is found in a service that both releases list in another order than the log", () =>
  Effect.gen(function*() {
    const other = service(Schema.Int, 0, { id: "app/Other" })
    const report = yield* rehearse([other, release()], [other, release({ step: () => 2 })], log)
    assert.deepStrictEqual(found(report), ["UndeclaredEdit 2"])
  }))

it.effect("a logged expiry is compared too", () =>
  Effect.gen(function*() {
    const expired = [seal(), edit(1), call("alive.expire1", { key: "agent 1", token: 1, term: 1 })]
    const { problems } = yield* rehearse(release(), release({ step: () => 2 }), expired)
    assert.match(problems[0]?.example ?? "", /^entry 4: /)
  }))

it.effect.each([
  { name: "with previousOutcome", next: release({ step: boom, version: 2, previous: () => 1 }) },
  { name: "without previousOutcome", next: release({ step: boom, version: 2 }) },
  { name: "of a renamed field", next: renamed([Migration.rename("alive", "agents")], boom) }
])(
  "a new onOutcome that throws for a stored lease is a problem: $name",
  ({ next }) =>
    Effect.map(rehearse(release(), next, log), (report) => assert.deepStrictEqual(found(report), ["NewVersionFails 2"]))
)

it.effect("a state without leases leaves onOutcome unchecked", () =>
  Effect.map(rehearse(release(), release(), [seal()]), ({ unchecked }) => {
    assert.include(JSON.stringify(unchecked), "app/Shop.onOutcome.alive")
    assert.notInclude(JSON.stringify(unchecked), "Shop.alive.")
  }))

it.effect("the rows of a migration are those before the generated expiries", () =>
  Effect.gen(function*() {
    const migrations = [Migration.set("down", Schema.Int, { row: { down: Schema.Int } }, ({ down }) => down)]
    const report = yield* rehearse(release(), release({ migrations }), log)
    assert.deepStrictEqual(found(report), [])
    assert.deepStrictEqual(report.rows?.map(({ after, before }) => [before, after]), [[2, 2]])
  }))

it.effect("a step that disagrees with onOutcome is found without a logged expiry", () =>
  Effect.gen(function*() {
    const next = (step: number) =>
      service(
        Schema.Struct({ alive: Leases.schema(), down: Schema.Int, twice: Schema.Int }),
        { alive: Leases.empty, down: 0, twice: 0 },
        {
          edit: (state, n) => ({ ...state, alive: grant(state.alive, n) }),
          onOutcome: { alive: (state) => ({ ...state, down: state.down + 1, twice: state.twice + step }) },
          migrations: [Migration.set("twice", Schema.Int, { row: { down: Schema.Int } }, ({ down }) => 2 * down)]
        }
      )
    assert.deepStrictEqual(found(yield* rehearse(release(), next(2), log)), [])
    assert.deepStrictEqual(found(yield* rehearse(release(), next(0), log)), ["MigrationDisagrees 1"])
  }))

it.effect("a field that is renamed or removed without a step is a problem, and a removal shows its loss", () =>
  Effect.gen(function*() {
    const stored = { alive: { rows: [["agent 1", { token: 1, millis: 10_000 }]], lastToken: 1 }, down: 0 }
    const without = (...migrations: ReadonlyArray<Migration.Migration>) =>
      service(Schema.Struct({ down: Schema.Int }), { down: 0 }, { migrations })
    for (const next of [renamed([]), without()]) {
      const { problems } = yield* rehearse(release(), next, [seal()], stored)
      assert.include(JSON.stringify(problems), "alive")
    }
    const report = yield* rehearse(release(), without(Migration.remove("alive")), [seal()], stored)
    assert.deepStrictEqual(found(report), [])
    assert.deepStrictEqual(report.rows?.map(({ after, before }) => [before, after]), [[1, 0]])
  }))
