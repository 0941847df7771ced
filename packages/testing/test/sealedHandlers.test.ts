/** Tests that each kit judges a typed handler as a node at feature level 5 does. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Logger, Schema } from "effect"
import { Replicated } from "effect-raft"
import { randomUUID } from "node:crypto"

const State = Schema.Struct({
  count: Schema.Int,
  note: Schema.String.check(Schema.isMaxLength(40)),
  at: Schema.NullOr(Schema.Finite)
})
type State = typeof State.Type
type Change = (state: State) => Partial<State>

interface Version {
  readonly add?: Change
  readonly previous?: Change
  readonly onDue?: Change
  readonly time?: "cluster" | "date"
}

const build = ({ add, onDue, previous, time = "cluster" }: Version) => {
  class Tally extends Replicated.Service<Tally>()("test/Tally", {
    state: State,
    commands: { Add: Replicated.command({ success: Schema.Int, version: previous ? 2 : 1 }) },
    queries: { Today: Replicated.query({ success: Schema.Int }) }
  }) {}
  const handlerOf = (change?: Change) => (state: State, _: unknown, __: unknown, now: number) =>
    [{ ...state, count: state.count + 1, at: state.at ?? now + 50, ...change?.(state) }, state.count] as const
  const layer = Tally.toLayer(
    { count: 0, note: "", at: null },
    { Add: handlerOf(add), Today: () => Date.now() },
    {
      time,
      due: ({ at }) => at ?? Infinity,
      onDue: (state) => ({ ...state, ...onDue?.(state), at: null }),
      ...previous && { previous: { Add: handlerOf(previous) } }
    }
  )
  return { Tally, layer }
}

const messageOf = (effect: Effect.Effect<unknown, unknown>) =>
  Effect.map(
    Effect.exit(Effect.provide(effect, Logger.layer([]))),
    (exit) => Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : ""
  )

const startDate = "2027-01-01"

/** Each kit returns its failures, or the empty string. */
const kits: Record<string, (version: Version) => Effect.Effect<string>> = {
  StateMachineTest: (version) => {
    const { layer: { machine }, Tally } = build(version)
    const commands = [1, 2, 3].map(() => Tally.encodeCommand("Add", {}))
    const cases = StateMachineTest.cases({ machine, commands, queries: [{ tag: "Today", payload: {} }] })
    return Effect.map(Effect.forEach(cases, ([, check]) => messageOf(check)), (all) => all.join(""))
  },
  ReleaseTest: (version) => messageOf(ReleaseTest.check(build(version).layer, build(version).layer, { rounds: 1 })),
  "TestCluster.run": (version) =>
    Effect.sync(() => {
      const { layer, Tally } = build(version)
      const model = { initial: 0, apply: (count: number) => [count + 1, count] as const }
      const subject = { service: Tally, layer, model, action: Effect.void }
      return TestCluster.run(
        { ...subject, perform: (tally) => tally.Add() },
        { seed: 1, faults: 1, clients: 1, startDate }
      )
        .why
    })
}

const mistakes = {
  "is not deterministic": () => ({ note: randomUUID() }),
  "changes its state in place": (state) => Object.assign(state, { note: "a" }),
  "fails a check": () => ({ note: "a".repeat(41) })
} satisfies Record<string, Change>

const readsClock: Change = () => {
  const year = new Date().getUTCFullYear()
  return { note: year === 2027 || year === 2028 ? `${Date.now()}` : "implausible".repeat(9) }
}

describe.each(Object.entries(kits))("%s", (_, kit) => {
  it.effect.each(["cluster", "date"] as const)(
    "passes handlers that read the clock, in %s time",
    (time) =>
      Effect.map(kit({ add: readsClock, onDue: readsClock, time }), (failures) => assert.strictEqual(failures, ""))
  )

  it.effect.each(Object.entries(mistakes))(
    "fails a command or an onDue that %s",
    ([cause, change]) =>
      Effect.gen(function*() {
        assert.match(yield* kit({ add: change }), new RegExp(`Tally.Add.* ${cause}`))
        assert.match(yield* kit({ onDue: change }), new RegExp(`onDue.* ${cause}`))
      })
  )

  it.effect("fails a date as a deadline in cluster time", () =>
    Effect.map(kit({ add: () => ({ at: Date.now() + 50 }) }), (failures) => assert.include(failures, `time: "date"`)))
})

it.effect("a scenario gives its program the dates and the defects of a node", () =>
  Effect.gen(function*() {
    const add = (change: Change) => {
      const { layer, Tally } = build({ add: change })
      return messageOf(
        TestCluster.scenario(layer, ({ leader }) => leader.run(Tally.use(({ Add }) => Add())), { startDate })
      )
    }
    assert.strictEqual(yield* add(readsClock), "")
    for (const [cause, change] of Object.entries(mistakes)) assert.include(yield* add(change), cause)
  }))

describe("ReleaseTest", () => {
  it.effect.each(Object.entries(mistakes))(
    "passes the correction of a deployed handler that %s",
    ([, change]) =>
      Effect.map(
        messageOf(ReleaseTest.check(build({ add: change }).layer, build({ previous: change }).layer, { rounds: 1 })),
        (failure) => assert.strictEqual(failure, "")
      )
  )

  it.effect("blames no sum for an overflow, but shows the amount that overdraws an account", () =>
    Effect.gen(function*() {
      const check = (state: Schema.Codec<number>) => {
        const Sum = Replicated.Service()("test/Sum", {
          state,
          commands: { Add: Replicated.command({ payload: { amount: Schema.Int } }) },
          queries: {}
        })
        const layer = () => Sum.toLayer(0, { Add: (total, { amount }) => [total + 1000 * amount, undefined] })
        return messageOf(ReleaseTest.check(layer(), layer(), { rounds: 2 }))
      }
      assert.strictEqual(yield* check(Schema.Int), "")
      assert.match(yield* check(Schema.Natural), /after\n\n {2}Add \{"amount":-\d\}\n\n.*fails a check/)
    }))
})
