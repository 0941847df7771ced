/** What automatic membership reads from a leader, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as LeaderView from "../../../src/internal/autoMembership/leaderView.ts"

const electionTimeout = 500

const setUp = Effect.gen(function*() {
  const nodes = yield* TestNodes.make()
  const leader = yield* nodes.awaitLeader
  yield* TestClock.adjust(electionTimeout)
  return { leader, nodes, followers: nodes.running().filter((node) => node !== leader) }
})

it.effect("a member counts as responding until it has been silent for four election timeouts", () =>
  Effect.gen(function*() {
    const { followers: [stopped, running], leader, nodes } = yield* setUp
    const responding = Effect.map(LeaderView.of(leader.raft, electionTimeout), (view) => [...view?.responding ?? []])
    yield* nodes.stop(stopped!.id)
    yield* TestClock.adjust(3.5 * electionTimeout)
    assert.sameMembers(yield* responding, ["n1", "n2", "n3"])
    yield* TestClock.adjust(electionTimeout)
    assert.sameMembers(yield* responding, [leader.id, running!.id])
  }))

it.effect("there is no view of a follower, or of a leader whose change is not committed", () =>
  Effect.gen(function*() {
    const { followers, leader, nodes } = yield* setUp
    assert.isUndefined(yield* LeaderView.of(followers[0]!.raft, electionTimeout))
    yield* nodes.network.isolate(leader.id)
    yield* Effect.forkChild(leader.raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member("n4") }))
    yield* TestClock.adjust(10)
    assert.lengthOf((yield* leader.raft.summary).membership.members, 4)
    assert.isUndefined(yield* LeaderView.of(leader.raft, electionTimeout))
  }))

it.effect("there is no view if the summary is joint, or older than the status", () =>
  Effect.gen(function*() {
    const { leader: { raft } } = yield* setUp
    const [summary, { membershipIndex }] = [yield* raft.summary, yield* raft.status]
    const viewWith = (edits: Partial<typeof summary>) =>
      LeaderView.of({ ...raft, summary: Effect.succeed({ ...summary, ...edits }) }, electionTimeout)
    assert.strictEqual((yield* viewWith({ last: { term: 1, index: membershipIndex } }))?.expected, membershipIndex)
    assert.isUndefined(yield* viewWith({ last: { term: 1, index: membershipIndex - 1 } }))
    assert.isUndefined(yield* viewWith({ membership: { ...summary.membership, outgoing: ["n1"] } }))
  }))
