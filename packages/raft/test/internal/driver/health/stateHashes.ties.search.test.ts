/** A tie protects a state if the sender or the receiver of a snapshot has learned of the tie. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../../TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { clearAlarms, eventually, run } = MixedCluster
const wait = TestClock.adjust
const config = { entriesKept: 1, electionTimeout: 1000, heartbeatInterval: 250 }

it.effect.each([{ knows: "only the sender", uptime: 1000 }, { knows: "each side", uptime: 3000 }])(
  "a copy of a wrong state does not overwrite the correct voter if $knows has learned of the tie",
  ({ uptime }) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* MixedCluster.make({ config, node: MixedCluster.mixed({ isSampled: true }) })
      const { all, followers, get, leader: source, network, start, stop } = cluster
      const [copy, correct] = [followers[0]!, followers[1]!]
      yield* Effect.all([stop(copy.id), run(Effect.forEach(["a", "b", "c"], source.words.propose)), wait(2500)])
      source.disk.content.items[0] = "wrong"
      for (const { raft } of all()) yield* run(raft.snapshot)
      for (const { disk } of [source, copy, correct]) disk.verifyDelay = 500
      yield* Effect.all([start(copy.id), eventually(Effect.sync(() => copy.disk.restores === 1)), stop(copy.id)])
      yield* Effect.all([wait(uptime), run(source.words.propose("d"))])
      assert.lengthOf((yield* correct.raft.status).alarms ?? [], uptime === 1000 ? 0 : 1)
      yield* Effect.all([stop(correct.id), wait(2000), start(copy.id), wait(3000)])
      for (const word of "efghijklmn") yield* Effect.andThen(run(source.words.propose(word)), wait(1000))
      yield* Effect.andThen(run(source.raft.transfer(copy.id)), wait(2500))
      for (const { raft } of all()) yield* run(raft.snapshot)
      yield* Effect.all([start(correct.id), wait(8000)])
      yield* Effect.all([network.isolate(source.id), wait(2000), network.heal, wait(5000)])
      for (const { id } of [source, copy, correct]) yield* Effect.all([stop(id), wait(2000), start(id), wait(5000)])
      assert.strictEqual(correct.disk.content.items[0], "a")
      assert.include((yield* get(copy.id).raft.explain()).reasons.join(), "withheld from voters")

      for (const { raft } of all()) yield* clearAlarms(raft)
      yield* wait(8000)
      assert.strictEqual(correct.disk.restores, 1)
      assert.isEmpty(yield* cluster.alarms)
    }))
)

/** The counters of `leader` and `tied` have just diverged, and the third voter is down. The correct total is 5. */
const withDivergence = Effect.fnUntraced(function*(role: "leader" | "tied", overrides: MixedCluster.Options = {}) {
  let wrong = ""
  const node: MixedCluster.NodeOf = (_, options) =>
    Replicated.node([MixedCluster.counter(() => options.id === wrong ? 100 : 1)], options)
  const cluster = yield* MixedCluster.make({ config, node, ...overrides })
  const { all, followers, get, stop } = cluster
  const ids = { leader: cluster.leader.id, tied: followers[0]!.id, third: followers[1]!.id }
  const addOne = Effect.suspend(() => run(get(ids.leader).counter.Add({ amount: 1 })))
  const add = (count: number, pause = 1100) => Effect.replicateEffect(Effect.andThen(addOne, wait(pause)), count)
  const compact = Effect.suspend(() => run(Effect.forEach(all(), ({ raft }) => raft.snapshot)))
  const totalOf = (id: string) => run(get(id).counter.Total(undefined, { consistency: "stale" }))
  yield* Effect.all([add(1), stop(ids.third), add(3), wait(2000)])
  wrong = ids[role]
  yield* add(1, 400)
  wrong = ""
  return { ...cluster, ...ids, add, compact, node, totalOf }
})

it.effect.each(["this version", "an older version"])(
  "a voter keeps its state if only the voter has learned of the tie, in %s",
  (version) =>
    seeded(Effect.gen(function*() {
      const { add, alarms, compact, disks, leader, start, stop, third, tied, totalOf } = yield* withDivergence("leader")
      yield* compact
      assert.isEmpty(yield* alarms)
      yield* Effect.all([stop(leader), wait(3000), stop(tied)])
      if (version === "an older version") {
        const alarm = { kind: "state", about: [leader, tied].sort().join(", "), message: "no majority", since: 0 }
        disks.get(tied)!.log.alarms = JSON.stringify({ alarms: [alarm], cleared: 0 })
      }
      yield* Effect.all([start(leader), start(third), wait(8000), add(12), compact, start(tied), wait(15_000)])
      assert.strictEqual(yield* totalOf(tied), 5)
    }))
)

it.effect(
  "a learner that needs a second snapshot during a tie can replace the wrong member",
  () =>
    seeded(Effect.gen(function*() {
      const { add, compact, disks, get, leader, node, start, stop, third, totalOf } = yield* withDivergence("tied")
      const { raft } = get(leader)
      disks.set("n4", { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
      const startLearner = start("n4", (disk) => node(disk, { id: "n4" }))
      yield* Effect.all([
        wait(3000),
        compact,
        start(third),
        startLearner,
        run(raft.addLearner(member("n4"))),
        wait(5000)
      ])
      yield* Effect.all([add(3), stop("n4"), add(4), compact, startLearner, wait(5000)])
      const voters = [leader, third, "n4"]
      yield* run(raft.changeMembership({ _tag: "Replace", members: voters.map(member), voters }))
      assert.strictEqual(yield* totalOf("n4"), 12)
    }))
)

it.effect.each(["the third voter returns", "its alarm is cleared"])(
  "a voter that missed the end of its tie catches up when %s",
  (event) =>
    seeded(Effect.gen(function*() {
      const { add, compact, get, start, stop, third, tied, totalOf } = yield* withDivergence("tied")
      yield* Effect.all([wait(3000), run(get(tied).raft.snapshot), stop(tied), start(third), wait(4000), add(12)])
      yield* Effect.all([compact, stop(third), start(tied), wait(5000)])
      if (event === "its alarm is cleared") yield* clearAlarms(get(tied).raft)
      else yield* start(third)
      yield* Effect.all([wait(15_000), add(1)])
      assert.strictEqual(yield* totalOf(tied), 18)
    }))
)

it.effect.each(["the receiver", "the leader"])(
  "reads do not make the leader load snapshot chunks while %s is tied",
  (who) =>
    seeded(Effect.gen(function*() {
      let chunks = 0
      const { add, compact, get, leader, start, stop, third, tied } = yield* withDivergence("leader", {
        storage: (storage) => ({ ...storage, readSnapshot: (...range) => (chunks++, storage.readSnapshot(...range)) })
      })
      if (who === "the receiver") {
        yield* Effect.all([compact, stop(leader), wait(3000), stop(tied)])
        yield* Effect.all([start(leader), start(third), wait(8000), add(12), compact, start(tied), wait(15_000)])
      } else yield* Effect.all([wait(3000), compact, start(third), wait(5000)])
      chunks = 0
      yield* run(Effect.replicateEffect(Effect.delay(get(leader).counter.Total(), 4), 100))
      assert.isAtMost(chunks, 1)
    }))
)

it.effect.each([3, 5])(
  "one clear lets a voter that the quorum needs catch up in an idle cluster of %i",
  (size) =>
    seeded(Effect.gen(function*() {
      const { alarms, all, followers, leader, network, start, stop } = yield* MixedCluster.make({
        ids: Array.from({ length: size }, (_, at) => `n${at + 1}`),
        config: { ...config, snapshotChunkBytes: 64, maxChunksInFlight: 1 }
      })
      const [behind, ...tied] = [followers[0]!, ...followers.slice(1)]
      yield* Effect.all([stop(behind.id), run(Effect.forEach(["a", "b", "c".repeat(12_000)], leader.words.propose))])
      yield* wait(2500)
      for (const { disk, id } of tied) disk.content.items[0] = id
      yield* Effect.andThen(run(leader.words.propose("d")), wait(3000))
      for (const { raft } of all()) yield* run(raft.snapshot)
      yield* Effect.andThen(start(behind.id), wait(12_000))
      assert.include((yield* alarms).join(), "no majority agrees")
      for (const { id } of tied.slice(0, size >> 1)) yield* stop(id)
      yield* Effect.andThen(wait(5000), network.change({ delay: [40, 40] }))

      for (const { raft } of all()) yield* clearAlarms(raft)
      yield* wait(40_000)
      assert.deepStrictEqual(behind.disk.content.items[0], "a")
      // With five members, a wrong member is still running, so the leader's alarm returns.
      assert.strictEqual(((yield* leader.raft.status).alarms ?? []).length > 0, size === 5)
      yield* run(leader.words.propose("e"))
    }))
)
