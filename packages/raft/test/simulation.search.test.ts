import * as Linearizability from "@effect-raft/testing/Linearizability"
import * as Models from "@effect-raft/testing/Models"
import * as Simulation from "@effect-raft/testing/Simulation"
import { assert, describe, it } from "@effect/vitest"
import { Exit } from "effect"
import { isComplete } from "../../../test/fixtures/completeRun.ts"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import * as SimulatedChanges from "./clusters/SimulatedChanges.ts"
import * as SimulatedCluster from "./clusters/SimulatedCluster.ts"

const options = (seed: number) => ({ seed, maxSteps: 5_000_000 })

const run = (seed: number) => Simulation.run(SimulatedCluster.scenario, options(seed))

const cache = new Map<number, ReturnType<typeof run>>()

/** Returns the cached first run for a seed, which several tests share. */
const first = (seed: number) => {
  const result = cache.get(seed) ?? run(seed)
  cache.set(seed, result)
  return result
}

/** Describes a failed run: its seed and the end of its trace. */
const report = (seed: number, result: ReturnType<typeof run>): string =>
  `seed ${seed}, after ${result.steps} steps\n${result.trace.slice(-40).join("\n")}`

/** Asserts that no acknowledged write was lost and that the history is linearizable. */
const assertCorrect = (seed: number, result: ReturnType<typeof run>): void => {
  if (result.ending._tag !== "Done" || Exit.isFailure(result.ending.exit)) {
    return assert.fail(`${JSON.stringify(result.ending)}\n${report(seed, result)}`)
  }
  const { after, before, fault, kept, operations } = result.ending.exit.value
  assert.isAtLeast(kept, 40, report(seed, result))
  assert.deepStrictEqual([before, after], [[], []], report(seed, result))
  assert.isUndefined(fault, report(seed, result))
  const verdict = Linearizability.check(operations, Models.keyValue<string>(""))
  const detail = verdict._tag === "NotLinearizable" ? verdict.picture : verdict._tag
  assert.strictEqual(verdict._tag, "Linearizable", `${detail}\n${report(seed, result)}`)
}

describe("three nodes whose leader is killed ten times", () => {
  it.each(Seeds.inGroups(Seeds.keeping([5], Seeds.several(10, 200)), 10))(
    "lose no acknowledged write and stay linearizable, seeds %i to …",
    (...group) => {
      for (const seed of group) assertCorrect(seed, first(seed))
    }
  )

  it("pass the comparison of their disks while a follower has not yet truncated its disk", () => {
    assertCorrect(340, run(340))
  })

  it("produce a byte-identical trace for the same seed", () => {
    for (const seed of Seeds.several(2, 2)) {
      const second = run(seed)
      assert.isAbove(second.trace.length, 100)
      assert.strictEqual(second.trace.join("\n"), first(seed).trace.join("\n"))
      assert.strictEqual(second.fingerprint, first(seed).fingerprint)
    }
    assert.notStrictEqual(first(Seeds.first).fingerprint, first(Seeds.first + 1).fingerprint)
  })
})

describe("nodes that join and leave while leaders change and are killed", () => {
  it.each(Seeds.inGroups(Seeds.several(10, 40, 10), 10))(
    "lose no acknowledged write and stay linearizable, seeds %i to …",
    (...group) => {
      const kinds = ["AddVoter", "AddLearner", "Promote", "Demote", "Remove", "Replace", "Transfer"]
      const done: Array<string> = []
      for (const seed of group) {
        // The sample ends when it has made every kind of change.
        if (!isComplete && kinds.every((kind) => done.includes(kind))) break
        const result = Simulation.run(SimulatedChanges.scenario, options(seed))
        assertCorrect(seed, result)
        if (result.ending._tag === "Done" && Exit.isSuccess(result.ending.exit)) {
          done.push(...result.ending.exit.value.done)
        }
      }
      // The default seeds cover every kind of change. Other seeds may not.
      if (Seeds.isGiven) return
      for (const kind of kinds) {
        assert.isAtLeast(done.filter((each) => each === kind).length, 1, kind)
      }
    }
  )
})
