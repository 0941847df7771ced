/** Tests which batches of commands a leader times. */
import { assert, describe, it } from "@effect/vitest"
import type { State } from "effect-raft/engine"
import { Counters } from "../src/internal/observability/metrics/counters.ts"
import { leading, node } from "./Nodes.ts"

const first = leading()

/** A leader with entries up to `last`, of which those up to `commit` are committed. */
const at = (last: number, commit: number, more: Partial<State.State> = {}): State.State => ({
  ...first,
  log: { ...first.log, last },
  commit,
  ...more
})

describe("a leader", () => {
  it("times a bounded number of batches at once", () => {
    const activity = new Counters()
    for (let last = 10; last < 3000; last++) activity.onIteration(at(last, 9), at(last + 1, 9))
    activity.onIteration(at(3000, 9), at(3000, 3000))
    assert.strictEqual(activity.commits.state.count, 1024)
  })

  it("does not time what it has added in a former term", () => {
    const activity = new Counters()
    activity.onIteration(at(10, 9), at(11, 9))
    activity.onIteration(at(11, 9), at(11, 9, { term: first.term + 2 }))
    activity.onIteration(at(11, 9), at(11, 11))
    assert.strictEqual(activity.commits.state.count, 0)
  })

  it("counts the entries of its own term that it commits, and not the log that was there before", () => {
    const activity = new Counters()
    const role = { ...first.role, since: 100 }
    activity.onIteration(at(100, 0, { role }), at(100, 100, { role }))
    assert.strictEqual(activity.committed, 1)
    activity.onIteration(at(130, 100, { role }), at(130, 120, { role }))
    assert.strictEqual(activity.committed, 21)
  })

  it("times each batch until it is committed itself, and none of its predecessor", () => {
    const activity = new Counters()
    activity.onIteration({ ...at(9, 9), role: { _tag: "Follower" } }, at(10, 9))
    activity.onIteration(at(10, 9), at(11, 9, { now: 10 }))
    activity.onIteration(at(11, 9), at(12, 9, { now: 20 }))
    activity.onIteration(at(12, 9), at(12, 11, { now: 50 }))
    activity.onIteration(at(12, 11), at(12, 12, { now: 90 }))
    const { count, max, min } = activity.commits.state
    assert.deepStrictEqual([count, min, max], [2, 40, 70])
  })
})

it("a node counts how often it stood for election, and the leaders that it has learnt of", () => {
  const activity = new Counters(5)
  const follower = node({ term: 3 })
  const candidate: State.State = { ...follower, term: 4, role: { _tag: "Candidate", granted: [], refused: [] } }
  activity.onIteration(follower, candidate)
  activity.onIteration(candidate, { ...candidate, commit: 1 })
  activity.onIteration(candidate, { ...follower, term: 4, leader: "n2" })
  activity.onIteration({ ...follower, term: 4, leader: "n2" }, { ...follower, term: 5 })
  assert.deepStrictEqual([activity.elections, activity.leaderChanges, activity.snapshotAt], [1, 1, 5])
  activity.onIteration(follower, { ...follower, now: 70, snapshot: { ...follower.snapshot, index: 9 } })
  assert.strictEqual(activity.snapshotAt, 70)
})
