/** Tests when a leader considers a member unreachable. */
import { assert, describe, it } from "@effect/vitest"
import { State } from "effect-raft/engine"
import { UnreachableMembers } from "../../../../src/internal/observability/warnings/unreachableMembers.ts"
import { leading, node } from "../../../fixtures/Nodes.ts"

const leader = leading()
const { electionTimeout } = leader.settings

/** A leader at time `now` whose members all last responded at `heardAt`. */
const leaderAt = (now: number, heardAt: number) => {
  if (!State.isLeader(leader)) return assert.fail("the node is not the leader")
  const progress = leader.role.progress.map((each) => ({ ...each, heardAt }))
  return { ...leader, now, role: { ...leader.role, progress } }
}

/** Checks the leader every 10 ms while all members respond until `heardAt`. */
const trackUntil = (end: number, heardAt: number) => {
  const tracker = new UnreachableMembers()
  const lines: Array<string> = []
  for (let now = 0; now <= end; now += 10) lines.push(...tracker.changes(leaderAt(now, Math.min(now, heardAt))) ?? [])
  return { tracker, lines }
}

describe("a leader", () => {
  it("marks members as unreachable after an election timeout without a response", () => {
    const { lines, tracker } = trackUntil(3 * electionTimeout, electionTimeout)
    assert.lengthOf(lines, 2)
    assert.deepStrictEqual(tracker.lost, ["n2", "n3"])
  })

  it("waits for responses first if its own process was paused", () => {
    const { tracker } = trackUntil(electionTimeout, electionTimeout)
    const woken = 5 * electionTimeout
    assert.isUndefined(tracker.changes(leaderAt(woken, electionTimeout)))
    assert.isUndefined(tracker.changes(leaderAt(woken + electionTimeout / 2, woken + 1)))
    assert.deepStrictEqual(tracker.lost, [])
  })

  it("logs once when a member becomes unreachable and once when it recovers", () => {
    const { lines, tracker } = trackUntil(3 * electionTimeout, electionTimeout)
    const now = 3 * electionTimeout + 1000
    assert.deepStrictEqual(
      lines,
      ["n2", "n3"].map((id) => `${id} is unreachable: no response for ${electionTimeout} ms`)
    )
    assert.isUndefined(tracker.changes(leaderAt(now, now)))
    assert.deepStrictEqual(tracker.changes(leaderAt(now + 100, now)), [
      "n2 is reachable again",
      "n3 is reachable again"
    ])
    assert.isUndefined(tracker.changes(leaderAt(now + 200, now)))
  })

  it("logs nothing for a member that was removed while it was unreachable", () => {
    const { tracker } = trackUntil(3 * electionTimeout, electionTimeout)
    const now = 3 * electionTimeout + 100
    const without = leaderAt(now, now)
    const progress = without.role.progress.filter(({ id }) => id !== "n3")
    const messages = tracker.changes({ ...without, role: { ...without.role, progress } })
    assert.deepStrictEqual(messages, ["n2 is reachable again"])
  })

  it("does not track nodes that are no longer members", () => {
    const tracker = new UnreachableMembers()
    for (let now = 0; now <= 3 * electionTimeout; now += 10) {
      const state = leaderAt(now, 0)
      const progress = state.role.progress.map((each) => ({ ...each, servedUntil: 7 }))
      tracker.changes({ ...state, role: { ...state.role, progress } })
    }
    assert.deepStrictEqual(tracker.lost, [])
  })

  it("clears the unreachable members when it steps down", () => {
    const { tracker } = trackUntil(3 * electionTimeout, electionTimeout)
    assert.isUndefined(tracker.changes({ ...node(), now: 3 * electionTimeout + 100 }))
    assert.deepStrictEqual(tracker.lost, [])
  })
})
