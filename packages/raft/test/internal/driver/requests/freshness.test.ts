import { assert, describe, it } from "@effect/vitest"
import type { State } from "effect-raft/engine"
import { FreshnessHistory, freshOf } from "../../../../src/internal/driver/requests/freshness.ts"
import { leading, node } from "../../../fixtures/Nodes.ts"

it("a state is as old as the last moment at which its entries were all that was committed", () => {
  const history = new FreshnessHistory()
  for (const [index, at] of [[5, 0], [5, 1000], [9, 2000], [9, 3000]] as const) history.record({ index, at })
  assert.deepStrictEqual([4, 5, 8, 9].map((index) => history.ageOf(index, 3500)), [Infinity, 2500, 2500, 500])
})

it("omitted and forgotten positions never make a state look younger", () => {
  const history = new FreshnessHistory()
  for (let index = 0; index <= 100_000; index++) history.record({ index, at: 10 * index })
  const ages = [100, 99_990, 99_999].map((index) => history.ageOf(index, 1_000_000))
  assert.deepStrictEqual(ages, [Infinity, 100, 100])
})

it("an earlier moment does not replace a later one", () => {
  const history = new FreshnessHistory()
  for (const at of [2000, 1000]) history.record({ index: 5, at })
  assert.strictEqual(history.ageOf(5, 3000), 1000)
})

it("the history covers ten minutes of writes, and an idle time takes no room", () => {
  const history = new FreshnessHistory()
  for (let index = 0; index < 59_900; index++) history.record({ index, at: 10 * index })
  for (let at = 600_000; at <= 700_000; at += 100) history.record({ index: 60_000, at })
  assert.deepStrictEqual([0, 60_000].map((index) => history.ageOf(index, 700_000)), [700_000, 0])
})

describe("the position that is known to be fresh", () => {
  /** The node has committed `commit`, and was up to date at the time 1000 with entry 1. */
  const freshAt = (state: State.State, commit: number) => freshOf({ ...state, commit, applied: 1, freshAt: 1000 }, 5000)
  const alone = { terms: [1, 1], voters: ["n1"] }
  const confirmed = { index: 1, at: 1000 }

  it("is the commit index of a sole voter, at any time", () => {
    assert.deepStrictEqual(freshAt(leading(alone), 3), { index: 3, at: 5000 })
  })

  it("is the last confirmed one until a sole voter has committed an entry of its term", () => {
    assert.deepStrictEqual([freshAt(node(alone), 2), freshAt(leading(alone), 2)], [confirmed, confirmed])
  })

  it("is the last confirmed one on a follower, and on a leader that may have been replaced", () => {
    for (const make of [node, leading]) assert.deepStrictEqual(freshAt(make({ terms: [1, 1] }), 3), confirmed)
  })
})
