/** The leader runs `Repair.verify` when it completes a snapshot transfer, and an operator can resolve a tie. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { clearAlarms, eventually, run } = MixedCluster

const node = MixedCluster.mixed({ isSampled: true })

/** A cluster in which the voter `behind` is down, and will need a snapshot. */
const withLaggingVoter = Effect.fnUntraced(function*(wrong?: "leader" | "other", options: MixedCluster.Options = {}) {
  const config = { entriesKept: 1, electionTimeout: 1000, heartbeatInterval: 250, ...options.config }
  const cluster = yield* MixedCluster.make({ ...options, config, node })
  const roles = { leader: cluster.leader, behind: cluster.followers[0]!, other: cluster.followers[1]! }
  yield* cluster.stop(roles.behind.id)
  yield* Effect.andThen(run(Effect.forEach(["a", "b", "c"], roles.leader.words.propose)), TestClock.adjust(2500))
  if (wrong !== undefined) roles[wrong].disk.content.items[0] = "wrong"
  for (const { raft } of cluster.all()) yield* run(raft.snapshot)
  return { ...cluster, ...roles }
})

it.effect("a member that is down causes no scan, and catches up promptly when it returns", () =>
  seeded(Effect.gen(function*() {
    const { behind, leader, start } = yield* withLaggingVoter()
    yield* TestClock.adjust(10_000)
    assert.isUndefined(leader.disk.content.verified)
    yield* Effect.andThen(start(behind.id), TestClock.adjust(1500))
    assert.deepStrictEqual(behind.disk.content.items, ["a", "b", "c"])
  })))

it.effect("a scan that hangs does not delay the snapshot", () =>
  seeded(Effect.gen(function*() {
    const { all, behind, start } = yield* withLaggingVoter()
    for (const { disk } of all()) disk.verifyDelay = 20_000
    yield* Effect.andThen(start(behind.id), TestClock.adjust(1500))
    assert.strictEqual(behind.disk.restores, 1)
    yield* TestClock.adjust(45_000)
  })))

it.effect("a quick rolling restart does not hide that the leader is wrong", () =>
  seeded(Effect.gen(function*() {
    const { alarms, all, behind, leader, other, setAsideOn, start, stop } = yield* withLaggingVoter("leader")
    yield* Effect.andThen(start(behind.id), eventually(Effect.sync(() => behind.disk.restores === 1)))
    yield* Effect.andThen(TestClock.adjust(300), stop(other.id))
    yield* Effect.andThen(run(Effect.forEach(["d", "e", "f"], leader.words.propose)), TestClock.adjust(2500))
    for (const { raft } of all()) yield* run(raft.snapshot)
    yield* Effect.andThen(start(other.id), TestClock.adjust(10_000))
    assert.include(setAsideOn(other.id).join(), `["a","b","c"]`)
    assert.include((yield* alarms).join(), "no majority agrees")
  })))

it.effect.each(["leader", "other"] as const)(
  "a lagging voter catches up during a tie, which the documented steps resolve (wrong: %s)",
  (role) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* withLaggingVoter(role)
      const { alarms, all, behind, disks, leader, other, start, stop } = cluster
      const [correct, ...wrong] = role === "leader" ? [other, leader, behind] as const : [leader, other] as const
      yield* Effect.andThen(run(leader.words.propose("verify")), TestClock.adjust(3000))
      yield* Effect.andThen(start(behind.id), TestClock.adjust(10_000))
      assert.strictEqual(behind.disk.restores, 1)
      assert.include((yield* alarms).join(), "no majority agrees")

      yield* Effect.andThen(run(leader.raft.transfer(correct.id)), TestClock.adjust(1000))
      for (const old of wrong) {
        const id = `${old.id}b`
        disks.set(id, { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
        yield* start(id, (disk) => node(disk, { id }))
        const voters = all().map((each) => each.id).filter((each) => each !== old.id)
        yield* run(correct.raft.changeMembership({ _tag: "Replace", members: voters.map(member), voters }))
        yield* stop(old.id)
      }
      for (const { raft } of all()) yield* clearAlarms(raft)
      yield* Effect.andThen(run(correct.words.propose("d")), TestClock.adjust(8000))
      for (const { disk } of all()) assert.deepStrictEqual(disk.content.items, ["a", "b", "c", "d"])
      assert.isEmpty(yield* alarms)
    }))
)

/** A tie between the counters of the wrong leader and `tied`. All members have a snapshot from before the tie. */
const withTiedCounter = Effect.gen(function*() {
  let wrong = ""
  const cluster = yield* MixedCluster.make({
    config: { electionTimeout: 1000, heartbeatInterval: 250 },
    node: (disk, options) =>
      Replicated.node(
        [FakePart.make(FakePart.Words, disk), MixedCluster.counter(() => options.id === wrong ? 2 : 1)],
        options
      )
  })
  const { all, followers, leader, stop } = cluster
  const add = Effect.andThen(run(leader.counter.Add({ amount: 1 })), TestClock.adjust(3000))
  yield* Effect.andThen(run(leader.words.propose("a")), add)
  for (const { raft } of all()) yield* run(raft.snapshot)
  wrong = leader.id
  yield* Effect.andThen(stop(followers[1]!.id), add)
  return { ...cluster, tied: followers[0]!, behind: followers[1]! }
})

it.effect("after a restart, an agreement from before the tie does not end the tie", () =>
  seeded(Effect.gen(function*() {
    const { behind, get, leader, restart, start, stop, tied } = yield* withTiedCounter
    yield* Effect.all([stop(leader.id), restart(tied.id), start(behind.id), TestClock.adjust(500)])
    assert.include((yield* get(tied.id).raft.explain()).reasons.join(), "withheld from backups")
  })))

it.effect.each(["the leader", "the receiver"])(
  "%s detects a wrong state in a snapshot above 16 MiB",
  (verifier) =>
    seeded(Effect.gen(function*() {
      const { alarms, behind, leader, other, start, stop } = yield* withLaggingVoter("leader")
      Object.assign(leader.disk.content, { padding: "x".repeat(17 << 20) })
      yield* run(Effect.andThen(leader.words.propose("d"), leader.raft.snapshot))
      // The leader runs no `verify` while no third member is running.
      if (verifier === "the receiver") yield* Effect.andThen(stop(other.id), TestClock.adjust(2000))
      yield* Effect.andThen(start(behind.id), eventually(Effect.sync(() => behind.disk.restores === 1)))
      yield* verifier === "the receiver" ? start(other.id) : stop(behind.id)
      yield* TestClock.adjust(8000)
      assert.include((yield* alarms).join(), "no majority agrees")
      assert.strictEqual(other.disk.content.items[0], "a")
    }))
)

it.effect.each(["skip", "wait"] as const)(
  "the plan %s prevents the scans after an install",
  (plan) =>
    seeded(Effect.gen(function*() {
      const { behind, leader, start } = yield* withLaggingVoter()
      leader.disk.plan = behind.disk.plan = plan
      yield* Effect.andThen(start(behind.id), TestClock.adjust(5000))
      assert.strictEqual(behind.disk.restores, 1)
      assert.isUndefined(leader.disk.content.verified)
      behind.disk.plan = "run"
      yield* TestClock.adjust(2000)
      assert.strictEqual(leader.disk.content.verified !== undefined, plan === "wait")
    }))
)
