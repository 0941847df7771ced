/** Tests when a leader takes a member for lost. */
import { assert, describe, it } from "@effect/vitest"
import { State } from "effect-raft/engine"
import { UnreachableMembers } from "../src/internal/observability/warnings/unreachableMembers.ts"
import { leading, node } from "./Nodes.ts"

const leader = leading()
const { electionTimeout } = leader.settings

/** A leader at this time whose members have all answered at `heardAt`. */
const leaderAt = (now: number, heardAt: number) => {
  if (!State.isLeader(leader)) return assert.fail("it does not lead")
  const progress = leader.role.progress.map((each) => ({ ...each, heardAt }))
  return { ...leader, now, role: { ...leader.role, progress } }
}

/** Lets a leader look every 10 ms, while all members answer up to `heardAt`. */
const watchedUntil = (end: number, heardAt: number) => {
  const watch = new UnreachableMembers()
  const lines: Array<string> = []
  for (let now = 0; now <= end; now += 10) lines.push(...watch.changes(leaderAt(now, Math.min(now, heardAt))) ?? [])
  return { watch, lines }
}

describe("a leader", () => {
  it("takes members for lost that have not answered for an election timeout", () => {
    const { lines, watch } = watchedUntil(3 * electionTimeout, electionTimeout)
    assert.lengthOf(lines, 2)
    assert.deepStrictEqual(watch.lost, ["n2", "n3"])
  })

  it("first hears the members when it was held up itself", () => {
    const { watch } = watchedUntil(electionTimeout, electionTimeout)
    const woken = 5 * electionTimeout
    assert.isUndefined(watch.changes(leaderAt(woken, electionTimeout)))
    assert.isUndefined(watch.changes(leaderAt(woken + electionTimeout / 2, woken + 1)))
    assert.deepStrictEqual(watch.lost, [])
  })

  it("says once who is lost and who has returned", () => {
    const { lines, watch } = watchedUntil(3 * electionTimeout, electionTimeout)
    const now = 3 * electionTimeout + 1000
    assert.deepStrictEqual(lines, ["n2", "n3"].map((id) => `${id} is unreachable: no response for ${electionTimeout} ms`))
    assert.isUndefined(watch.changes(leaderAt(now, now)))
    assert.deepStrictEqual(watch.changes(leaderAt(now + 100, now)), ["n2 is reachable again", "n3 is reachable again"])
    assert.isUndefined(watch.changes(leaderAt(now + 200, now)))
  })

  it("says nothing of a member that was removed while it was lost", () => {
    const { watch } = watchedUntil(3 * electionTimeout, electionTimeout)
    const now = 3 * electionTimeout + 100
    const without = leaderAt(now, now)
    const progress = without.role.progress.filter(({ id }) => id !== "n3")
    const news = watch.changes({ ...without, role: { ...without.role, progress } })
    assert.deepStrictEqual(news, ["n2 is reachable again"])
  })

  it("does not wait for nodes that are members no more", () => {
    const watch = new UnreachableMembers()
    for (let now = 0; now <= 3 * electionTimeout; now += 10) {
      const state = leaderAt(now, 0)
      const progress = state.role.progress.map((each) => ({ ...each, servedUntil: 7 }))
      watch.changes({ ...state, role: { ...state.role, progress } })
    }
    assert.deepStrictEqual(watch.lost, [])
  })

  it("forgets who was lost when it leads no more", () => {
    const { watch } = watchedUntil(3 * electionTimeout, electionTimeout)
    assert.isUndefined(watch.changes({ ...node(), now: 3 * electionTimeout + 100 }))
    assert.deepStrictEqual(watch.lost, [])
  })
})
