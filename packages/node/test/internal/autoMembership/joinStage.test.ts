import { assert, it } from "@effect/vitest"
import { delayAfter, describe, JoinStage } from "../../../src/internal/autoMembership/joinStage.ts"

const delaysOf = (stage: JoinStage) => [0, 6, 7, 8, 9, 5000].map((repeats) => delayAfter(stage, repeats))

it("backs off while no leader exists, but not while it waits for its turn", () => {
  assert.deepStrictEqual(delaysOf(JoinStage.NoLeader({ silent: [], unlisted: [] })), [1, 1, 2, 4, 8, 8])
  assert.deepStrictEqual(delaysOf(JoinStage.Queued({ behind: ["b"] })), [1, 1, 1, 1, 1, 1])
})

it("gives the remedy for each cause of a missing leader", () => {
  assert.match(describe(JoinStage.NoLeader({ silent: [], unlisted: ["b", "c"] })), /b, c\..*restore `replicas`/)
  assert.match(describe(JoinStage.NoLeader({ silent: ["b"], unlisted: [] })), /from b\..*`replicas`.*Parallel/)
  assert.notInclude(describe(JoinStage.NoLeader({ silent: ["b"], unlisted: [] })), "effect-raft recover")
  assert.include(describe(JoinStage.NoLeader({ silent: [], unlisted: [] })), "effect-raft recover")
})
