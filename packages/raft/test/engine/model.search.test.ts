import * as Script from "@effect-raft/testing/Script"
import { assert, describe, it } from "@effect/vitest"
import { isComplete } from "../../../../test/fixtures/completeRun.ts"
import * as Notices from "../../../../test/model/configurations/notices.ts"
import * as ModelCheck from "../../../../test/model/ModelCheck.ts"
import * as ModelConfigurations from "../../../../test/model/ModelConfigurations.ts"
import * as BrokenEngines from "./BrokenEngines.ts"
import * as BrokenMembers from "./BrokenMembers.ts"
import * as BrokenSurvivors from "./BrokenSurvivors.ts"

/** The maximum number of states per configuration. Use `pnpm model` to visit more. */
const maxStates = 500

/** The maximum number of states within which each injected bug must be found. */
const maxStatesPerBug = 12_000

describe("the unmodified engine", () => {
  for (const configuration of ModelConfigurations.all) {
    it(`satisfies all invariants where ${configuration.about}`, () => {
      // A configuration with `loses` checks recovery in every state, which costs ten times as much.
      const states = configuration.loses === undefined ? maxStates : maxStates / 5
      const report = ModelCheck.check(configuration, { states })

      assert.isUndefined(report.counterexample?.script)
      assert.isTrue(report.isExhausted || report.states === states, "the search ended before its bound")
      assert.isAbove(report.recoveries, 0)
      if (Notices.all.includes(configuration)) assert.isAbove(report.earlyCommits, 0)
    })
  }
})

describe("an engine that", () => {
  for (const { bug, reduce, violation, where } of [
    ...BrokenEngines.engines,
    ...BrokenMembers.engines,
    ...BrokenSurvivors.engines
  ].filter(({ isSlowToFind }) => isComplete || !isSlowToFind)) {
    it(`${bug} is caught with a replayable counterexample`, () => {
      const { counterexample } = ModelCheck.check(where, { states: maxStatesPerBug, reduce })
      const script = counterexample?.script ?? ""

      assert.match(counterexample?.sentence ?? "nothing was found", violation)
      assert.match(script, /^✗ |^\S+ halts: /m)
      assert.strictEqual(Script.run(script, reduce), script, "the script replays exactly on that engine")
    })
  }
})

describe("a search", () => {
  const three: ModelCheck.Configuration = {
    name: "three",
    about: "one election",
    setup: ["node n1 n2 n3"],
    allowance: { timeouts: 1 }
  }

  it("reports when it has exhausted the state space", () => {
    const report = ModelCheck.check(three, { states: 100_000 })

    assert.isTrue(report.isExhausted)
    assert.isAbove(report.states, 100)
    assert.isAbove(report.steps, report.states)
  })

  it("stops at its bound", () => {
    const report = ModelCheck.check(three, { states: 50 })

    assert.isFalse(report.isExhausted)
    assert.strictEqual(report.states, 50)
  })

  it("skips responses that no node waits for, unless configured otherwise", () => {
    const usual = ModelCheck.check(three, { states: 100_000 })
    const withLateResponses = ModelCheck.check({ ...three, keepsSpent: true }, { states: 100_000 })

    assert.isTrue(withLateResponses.isExhausted)
    assert.isAbove(withLateResponses.states, usual.states)
  })

  it("is deterministic", () => {
    const search = () => ModelCheck.check(ModelConfigurations.leases, { states: 1000 })

    assert.deepStrictEqual(search(), search())
  })

  it("reports an invalid setup", () => {
    const { counterexample, states } = ModelCheck.check({ ...three, setup: ["node n1", "drop n1→n2"] }, { states: 10 })

    assert.match(counterexample?.sentence ?? "", /no message matches n1→n2/)
    assert.strictEqual(states, 0)
  })
})
