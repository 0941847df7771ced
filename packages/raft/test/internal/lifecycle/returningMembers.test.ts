import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Membership } from "effect-raft/engine"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../parts/FakePart.ts"
import * as MixedCluster from "../parts/MixedCluster.ts"

const { errorOf, run } = MixedCluster

/** One member is removed and stopped. The leader has joined later, from a snapshot, and has restarted. */
const afterRemoval = Effect.gen(function*() {
  const cluster = yield* MixedCluster.make({
    config: { entriesKept: 1, electionTimeout: 1000, heartbeatInterval: 250 }
  })
  const { disks, followers, get, leader, start, stop } = cluster
  const startEmpty = (id: string) => {
    disks.set(id, { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
    return start(id, (disk) => MixedCluster.mixed()(disk, { id }))
  }
  const removed = followers[0]!.id
  yield* Effect.all([TestClock.adjust(500), run(leader.raft.remove(removed)), stop(removed)])
  yield* run(Effect.andThen(Effect.forEach(["a", "b", "c"], leader.words.propose), leader.raft.snapshot))
  yield* Effect.andThen(startEmpty("n4"), run(leader.raft.addVoter(member("n4"))))
  yield* cluster.restart("n4", (disk) => MixedCluster.mixed()(disk, { id: "n4" }))
  yield* Effect.all([TestClock.adjust(1000), run(leader.raft.transfer("n4")), TestClock.adjust(500)])
  return { ...cluster, raft: get("n4").raft, removed, startEmpty }
})

it.effect.each(["has a different disk", "does not respond"])(
  "Raft and Operator reject a removed member's ID if its node %s",
  (problem) =>
    seeded(Effect.gen(function*() {
      const { operator, raft, removed, startEmpty } = yield* afterRemoval
      if (problem === "has a different disk") yield* startEmpty(removed)
      const remote = yield* operator
      yield* run(Effect.forEach(["n1", "n2", "n3"].filter((id) => id !== removed), (id) => remote.node(id).status))
      const { membershipIndex } = yield* raft.status
      const changes: ReadonlyArray<Membership.Change> = [
        { _tag: "AddVoter", member: member(removed) },
        { _tag: "AddLearner", member: member(removed) },
        { _tag: "Replace", members: ["n4", removed].map(member), voters: ["n4", removed] }
      ]
      for (const change of changes) {
        const expected = new RegExp(`MembershipError.*${removed} was removed.*${problem}`)
        assert.match(String(yield* errorOf(raft.changeMembership(change))), expected)
        assert.match(String(yield* errorOf(remote.node("n4").changeMembership(change))), expected)
      }
      assert.strictEqual((yield* raft.status).membershipIndex, membershipIndex)
    }))
)

it.effect("a removed member returns with its own disk, even if it starts just after the request", () =>
  seeded(Effect.gen(function*() {
    const { get, raft, removed, start } = yield* afterRemoval
    yield* run(Effect.all([raft.addVoter(member(removed)), Effect.delay(start(removed), 1000)], { concurrency: 2 }))
    assert.deepStrictEqual(yield* run(get(removed).words.read(undefined)), ["a", "b", "c"])
  })))
