import { assert, describe, it } from "@effect/vitest"
import { step } from "../../../../src/internal/checks/replay/replayStep.ts"
import { rules, scenarios, search } from "./ReplayModel.ts"

const searchAll = (reduce: typeof step) => scenarios.flatMap((scenario) => search(reduce, scenario))

describe("the replay check's reducer", () => {
  it("keeps its three rules in every order of events", () => {
    const phases = searchAll(step)
    assert.sameMembers([...new Set(phases)], ["Replaying", "Comparing", "AwaitingPeers", "Trusted", "Blocked"])
    assert.isAbove(phases.length, 10_000)
  })
})

// Each fault changes the reducer's input, so the invariants within `step` cannot notice it.
describe("the search of the replay check", () => {
  const finds = (rule: string, faulty: typeof step) => assert.throws(() => searchAll(faulty), rule)

  it("finds a reducer that accepts every replay", () =>
    finds(rules.mismatch, (state, event, facts) => {
      const acceptReplay = event._tag === "Hashed" ? 1 : 0
      return step({ ...state, setup: { ...state.setup, acceptReplay } }, event, facts)
    }))

  it("finds a reducer that saves at a stop while it waits for its peers", () =>
    finds(rules.saving, (state, event, facts) => {
      if (event._tag !== "Stopping") return step(state, event, facts)
      return { ...step({ ...state, handlers: { ...state.handlers, unverified: [] } }, event, facts), state }
    }))

  it("finds a reducer that trusts a migration", () =>
    finds(rules.mismatch, (state, event, facts) => step({ ...state, migrated: undefined }, event, facts)))

  it("finds a reducer that waits for silent peers forever", () =>
    finds(rules.starting, (state, event, facts) => step(state, event, { ...facts, now: 0 })))

  it("finds a reducer that blocks an equal replay", () =>
    finds(rules.starting, (state, event, facts) => step(state, event, { ...facts, skipped: "it is unsupported" })))
})
