/** Tests which command batches a leader measures commit latency for. */
import { assert, describe, it } from "@effect/vitest"
import type { State } from "effect-raft/engine"
import { Counters } from "../../../../src/internal/observability/metrics/counters.ts"
import { leading, node } from "../../../fixtures/Nodes.ts"

const first = leading()

/** A leader with entries up to `last`, of which those up to `commit` are committed. */
const at = (last: number, commit: number, more: Partial<State.State> = {}): State.State => ({
  ...first,
  log: { ...first.log, last },
  commit,
  ...more
})

describe("a leader", () => {
  it("times a bounded number of concurrent batches", () => {
    const counters = new Counters()
    for (let last = 10; last < 3000; last++) counters.onIteration(at(last, 9), at(last + 1, 9))
    counters.onIteration(at(3000, 9), at(3000, 3000))
    assert.strictEqual(counters.commits.state.count, 1024)
  })

  it("does not time entries that it appended in an earlier term", () => {
    const counters = new Counters()
    counters.onIteration(at(10, 9), at(11, 9))
    counters.onIteration(at(11, 9), at(11, 9, { term: first.term + 2 }))
    counters.onIteration(at(11, 9), at(11, 11))
    assert.strictEqual(counters.commits.state.count, 0)
  })

  it("counts the committed entries of its own term, but not earlier ones", () => {
    const counters = new Counters()
    const role = { ...first.role, since: 100 }
    counters.onIteration(at(100, 0, { role }), at(100, 100, { role }))
    assert.strictEqual(counters.committed, 1)
    counters.onIteration(at(130, 100, { role }), at(130, 120, { role }))
    assert.strictEqual(counters.committed, 21)
  })

  it("times each batch until that batch is committed, and no batch of the previous leader", () => {
    const counters = new Counters()
    counters.onIteration({ ...at(9, 9), role: { _tag: "Follower" } }, at(10, 9))
    counters.onIteration(at(10, 9), at(11, 9, { now: 10 }))
    counters.onIteration(at(11, 9), at(12, 9, { now: 20 }))
    counters.onIteration(at(12, 9), at(12, 11, { now: 50 }))
    counters.onIteration(at(12, 11), at(12, 12, { now: 90 }))
    const { count, max, min } = counters.commits.state
    assert.deepStrictEqual([count, min, max], [2, 40, 70])
  })
})

it("a node counts the elections it started and the leader changes it observed", () => {
  const counters = new Counters(5)
  const follower = node({ term: 3 })
  const candidate: State.State = { ...follower, term: 4, role: { _tag: "Candidate", granted: [], refused: [] } }
  counters.onIteration(follower, candidate)
  counters.onIteration(candidate, { ...candidate, commit: 1 })
  counters.onIteration(candidate, { ...follower, term: 4, leader: "n2" })
  counters.onIteration({ ...follower, term: 4, leader: "n2" }, { ...follower, term: 5 })
  assert.deepStrictEqual([counters.elections, counters.leaderChanges, counters.snapshotAt], [1, 1, 5])
  counters.onIteration(follower, { ...follower, now: 70, snapshot: { ...follower.snapshot, index: 9 } })
  assert.strictEqual(counters.snapshotAt, 70)
})
