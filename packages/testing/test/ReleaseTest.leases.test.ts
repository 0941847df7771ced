/** Tests `ReleaseTest` with a field of leases. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { Leases, Migration, Replicated } from "effect-raft"

const commands = { Join: Replicated.command({ payload: { key: Schema.Literals(["a", "b", "c"]) } }) }

const check = (...[before, after]: Parameters<typeof ReleaseTest.check>) =>
  Effect.provide(ReleaseTest.check(before, after, { rounds: 1, requireSuccess: true }), Logger.layer([]))

const failureOf = (...releases: Parameters<typeof check>) =>
  Effect.catchDefect(Effect.as(check(...releases), "it has passed"), (defect) => Effect.succeed(String(defect)))

const release = (version = 1) => {
  const State = Schema.Struct({ alive: Leases.schema({ version }), down: Schema.Int })
  class Fleet extends Replicated.Service<Fleet>()("app/Fleet", { state: State, commands, queries: {} }) {}
  return (options: Replicated.LayerOptions<typeof State.Type>) =>
    Fleet.toLayer(
      { alive: Leases.empty, down: 0 },
      { Join: (state, { key }) => [{ ...state, alive: Leases.grant(state.alive, key, "10 seconds")[0] }, undefined] },
      options
    )
}

const counting = (step: number) => <S extends { down: number }>(state: S): S => ({ ...state, down: state.down + step })

const deployed = release()({ onOutcome: { alive: counting(1) } })

it.effect("finds an undeclared edit of onOutcome, whose remedy passes", () =>
  Effect.gen(function*() {
    const onOutcome = { alive: counting(2) }
    const failure = yield* failureOf(deployed, release()({ onOutcome }))
    assert.include(failure, "Set `version: 2` on the `Leases.schema` of alive")
    assert.include(failure, "`previousOutcome: { alive: handler }`")
    yield* check(deployed, release(2)({ onOutcome, previousOutcome: { alive: counting(1) } }))
  }))

it.effect("finds a mistake of a new version, in a service that is not the first", () =>
  Effect.gen(function*() {
    class First extends Replicated.Service<First>()("app/First", { state: Schema.Int, commands: {}, queries: {} }) {}
    const first = First.toLayer(0, {})
    const inPlace = release(2)({
      onOutcome: { alive: (state) => Object.assign(state, { down: 1 }) },
      previousOutcome: { alive: counting(1) }
    })
    assert.include(yield* failureOf([first, deployed], [first, inPlace]), "changes its state in place")
  }))

it.effect("passes a migration that renames the field", () => {
  const state = Schema.Struct({ agents: Leases.schema(), down: Schema.Int })
  class Fleet extends Replicated.Service<Fleet>()("app/Fleet", { state, commands, queries: {} }) {}
  const next = Fleet.toLayer(
    { agents: Leases.empty, down: 0 },
    { Join: (state, { key }) => [{ ...state, agents: Leases.grant(state.agents, key, "10 seconds")[0] }, undefined] },
    { onOutcome: { agents: counting(1) }, migrations: [Migration.rename("alive", "agents")] }
  )
  return check(deployed, next)
})
