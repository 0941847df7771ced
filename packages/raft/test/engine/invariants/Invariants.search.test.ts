import { assert, describe, it } from "@effect/vitest"
import { Engine, type Input, Invariants, Log, type Message, type Output, type State } from "effect-raft/engine"
import { sampleOf } from "../../../../../test/fixtures/completeRun.ts"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { append, timer } from "../../fixtures/Nodes.ts"
import { brokenStates, brokenSteps, candidate, follower, implied, leader, write } from "../BrokenSteps.ts"
import { walked } from "../WalkedSteps.ts"

const brokenBy = <A>(invariants: Readonly<Record<string, (each: A) => boolean>>, each: A): ReadonlyArray<string> =>
  Object.entries(invariants).filter(([, holds]) => !holds(each)).map(([name]) => name)

/** Whether the invariant check throws. */
const isDetected = ({ after, before, inputs, outputs }: Invariants.Step): boolean => {
  try {
    Invariants.check(before, inputs, [after, outputs])
    return false
  } catch {
    return true
  }
}

/** Variants of `state` with one field, or one log field, taken from `other`. */
const exchanged = (state: State.State, other: State.State): ReadonlyArray<State.State> => [
  ...Object.entries({ ...other, id: state.id }).map((part) => ({ ...state, ...Object.fromEntries([part]) })),
  ...Object.entries(other.log).map((part) => ({ ...state, log: { ...state.log, ...Object.fromEntries([part]) } }))
]

/** A write of the whole state, so that a persistence invariant does not mask the one under test. */
const written = ({ durability, log, snapshot, term, votedFor }: State.State): Output.Output =>
  write(durability.issued, {
    hardState: { term, votedFor },
    append: { from: log.last, to: log.last, runs: [], batch: undefined, memberships: [] },
    boundary: log.boundary,
    snapshot
  })

/** The invariants that a step violates without being detected. */
const missed = (step: Invariants.Step): ReadonlyArray<string> => {
  const broken = [...brokenBy(Invariants.ofState, step.after), ...brokenBy(Invariants.ofStep, step)]
  return broken.length === 0 || isDetected(step) ? [] : broken
}

describe("the invariants", () => {
  it("hold for a follower, a candidate and a leader", () => {
    for (const state of [follower, candidate, leader]) {
      for (const [name, holds] of Object.entries(Invariants.ofState)) assert.isTrue(holds(state), name)
    }
  })

  for (const name of Object.keys(Invariants.ofState)) {
    it(`detect a state that violates: ${name}`, () => {
      const broken = brokenStates[name] ?? []
      const others = implied[name] ?? []

      assert.isNotEmpty(broken, "every invariant needs a violating example")
      for (const state of broken) {
        const named = brokenBy(Invariants.ofState, state).filter((other) => !others.includes(other))
        assert.deepStrictEqual(named, [name])
        const valid = [follower, candidate, leader].flatMap((other) => exchanged(state, other))
          .filter((before) => brokenBy(Invariants.ofState, before).length === 0)
        assert.isNotEmpty(valid, "a single change is enough to violate it")
        for (const before of valid) {
          assert.isTrue(
            isDetected({ before, inputs: [], after: state, outputs: [written(state)] }),
            "the violation is detected"
          )
        }
      }
    })
  }

  for (const [name, holds] of Object.entries(Invariants.ofStep)) {
    it(`detect a step that violates: ${name}`, () => {
      const broken = brokenSteps[name] ?? []

      assert.isNotEmpty(broken, "every invariant needs a violating example")
      for (const [before, after, outputs, inputs = []] of broken) {
        assert.deepStrictEqual(brokenBy(Invariants.ofStep, { before, inputs, after, outputs }), [name])
        assert.isTrue(isDetected({ before, inputs, after, outputs }), "the violation is detected")
        const nothing = { before, inputs: [], after: before, outputs: [] }
        assert.isTrue(holds(nothing), "an empty step violates nothing")
      }
    })
  }

  it("name the violated invariant in the error", () => {
    const broken = { ...follower, term: 0 }

    assert.throws(
      () => Invariants.check(follower, [], [broken, []]),
      /n1: invariant violated: no log entry has a term above/
    )
  })

  it("detect every violation although the quick check passes most steps", () => {
    const steps = walked(4)
    const random = new SeededRandom(1)
    const undetected = sampleOf(steps, 3).flatMap(({ after, before, inputs, outputs }) =>
      exchanged(after, random.pick(steps).after).flatMap((wrong) => [
        ...missed({ before, inputs, after: wrong, outputs }),
        ...missed({ before: after, inputs: [], after: wrong, outputs: [written(wrong)] })
      ])
    )

    assert.isAbove(steps.length, 500)
    assert.deepStrictEqual(undetected, [])
  })

  // A message from earlier in a step stays valid when a later input changes the term or the log.
  it("do not check a message against later changes in the same step", () => {
    const inputs: ReadonlyArray<Message.Message> = [
      append("n2", 1, [3, 1], [1]),
      { _tag: "RequestPreVote", from: "n3", term: 1, last: { index: 9, term: 1 }, round: 1 },
      append("n3", 2, [1, 1], [2])
    ]
    const received = inputs.map((message): Input.Input => ({ _tag: "Receive", now: 0, message, batch: 1 }))
    const [after, outputs] = Engine.stepAll(follower, received)

    assert.deepStrictEqual(Log.lastPosition(after.log), { index: 2, term: 2 })
    assert.strictEqual(outputs.filter(({ _tag }) => _tag === "Send").length, 3)
  })

  it("hold throughout an election started by a timer", () => {
    assert.strictEqual(timer(follower)[0].role._tag, "PreCandidate")
  })
})
