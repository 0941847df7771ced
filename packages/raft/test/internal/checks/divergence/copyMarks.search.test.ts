/**
 * A healthy cluster confirms every copied state in bounded time. `rebuild.safety.search.test.ts` tests the opposite
 * risk.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { sampleOf } from "../../../../../../test/fixtures/completeRun.ts"
import { member, seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import { CopyMarks } from "../../../../src/internal/checks/divergence/copyMarks.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { eventually, run } = MixedCluster

const config = { entriesKept: 1, electionTimeout: 1000, heartbeatInterval: 250 }

type Cluster = Effect.Success<ReturnType<typeof MixedCluster.make>>

const isMarked = ({ disks }: Cluster, id: string) =>
  /[1-9]/.test(JSON.stringify(JSON.parse(disks.get(id)!.log.alarms ?? "{}").copiedAt ?? 0))

/** Makes a member miss three commands, and catch up through the leader's snapshot. */
const install = Effect.fnUntraced(function*<A, E>(cluster: Cluster, id: string, write: Effect.Effect<A, E>) {
  yield* cluster.stop(id)
  yield* run(Effect.andThen(Effect.replicateEffect(write, 3), cluster.leader.raft.snapshot))
  const { applied } = yield* cluster.leader.raft.status
  const { raft } = yield* cluster.start(id)
  yield* eventually(Effect.map(raft.status, (status) => status.applied >= applied))
})

const table = ["three voters", "two voters", "a witness", "a learner"].flatMap((shape) =>
  // Two voters cannot commit while one is down.
  (shape === "two voters" ? ["rebuild"] : ["rebuild", "install"]).flatMap((cause) =>
    ["idle", "writes", "restart"].flatMap((next) =>
      [
        { isLone: false, isSampled: true, forwards: true },
        { isLone: false, isSampled: true, forwards: false },
        { isLone: true, isSampled: true, forwards: false },
        { isLone: false, isSampled: false, forwards: false }
      ].map((node) => ({ shape, cause, next, ...node }))
    )
  )
)

it.effect.each(sampleOf(table, 5))(
  "a copy is confirmed: %j",
  ({ cause, forwards, isLone, isSampled, next, shape }) =>
    seeded(Effect.gen(function*() {
      const ids = shape === "two voters" ? ["n1", "n2"] : ["n1", "n2", "n3"]
      const members = ids.map((id) => ({
        ...member(id),
        ...shape === "a witness" && id === "n3" ? { isWitness: true } : { priority: id === "n1" ? 1 : 0 }
      }))
      const node: MixedCluster.NodeOf = (disk, { id }) => {
        const options = { id, forwards, bootstrap: { members } }
        return isLone
          ? FakePart.make(FakePart.Words, disk, { isSampled })(options)
          : MixedCluster.mixed({ isSampled })(disk, options)
      }
      const cluster = yield* MixedCluster.make({ ids, config, node })
      const [{ leader }, { disk, id }] = [cluster, cluster.get("n2")]
      const write = leader.words.propose("a")
      yield* run(write)
      if (shape === "a learner") yield* run(leader.raft.changeMembership({ _tag: "Demote", id }))
      if (cause === "install") yield* install(cluster, id, write)
      else disk.control!.rebuild("the file is corrupt")
      yield* eventually(Effect.sync(() => disk.restores === 1))
      if (next === "restart") yield* cluster.restart(id)
      assert.include(cluster.disks.get(id)!.log.alarms, "copiedAt")
      for (let seconds = 0; seconds < 15 && isMarked(cluster, id); seconds++) {
        if (next === "writes") yield* run(write)
        yield* TestClock.adjust(1000)
      }
      assert.isFalse(isMarked(cluster, id))
      if (isSampled && shape === "three voters") assert.strictEqual(disk.content.verified, "a")
    }))
)

it.effect("a part that kept its disk during an install helps to outvote a wrong member", () =>
  seeded(Effect.gen(function*() {
    const cluster = yield* MixedCluster.make({ config, node: MixedCluster.mixed({ isSampled: true }) })
    const { followers: [behind, wrong], leader } = cluster
    yield* Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(1000))
    wrong!.disk.content.items[0] = "wrong"
    yield* install(cluster, behind!.id, leader.counter.Add({ amount: 1 }))
    yield* TestClock.adjust(10_000)
    assert.strictEqual(behind!.disk.restores, 0)
    assert.deepStrictEqual(wrong!.disk.content.items, ["a"])
  })))

it.effect.each([false, true])(
  "a snapshot from an outvoted leader is replaced although a part kept its disk: restart %s",
  (restarts) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* MixedCluster.make({ config, node: MixedCluster.mixed({ isSampled: true }) })
      const { followers: [behind], leader } = cluster
      const { disk, id } = behind!
      const snapshotIndex = Effect.suspend(() => Effect.map(cluster.get(id).raft.status, ({ snapshot }) => snapshot))
      yield* Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(1000))
      leader.disk.content.items[0] = "wrong"
      yield* install(cluster, id, leader.counter.Add({ amount: 1 }))
      const installed = yield* snapshotIndex
      if (restarts) yield* cluster.restart(id)
      yield* TestClock.adjust(10_000)
      assert.strictEqual(disk.restores, 0)
      assert.isAbove(yield* snapshotIndex, installed)
      assert.strictEqual(JSON.parse(cluster.disks.get(id)!.log.alarms!).suspectUpTo, installed)
      if (!restarts) assert.deepStrictEqual(leader.disk.content.items, ["a"])
    }))
)

it.effect("a member that misses the verdict on its leader replaces the snapshot that it installed", () =>
  seeded(Effect.gen(function*() {
    const ids = ["n1", "n2", "n3", "n4", "n5"]
    const cluster = yield* MixedCluster.make({
      ids,
      config: { ...config, entriesKept: 20 },
      node: MixedCluster.mixed({ isSampled: true })
    })
    const { followers: [behind], leader } = cluster
    const { log } = cluster.disks.get(behind!.id)!
    yield* Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(1000))
    leader.disk.content.items[0] = "wrong"
    yield* install(cluster, behind!.id, Effect.replicateEffect(leader.counter.Add({ amount: 1 }), 10))
    yield* cluster.stop(behind!.id)
    const installed = log.recovered.snapshot!.index
    assert.include(Buffer.concat(log.snapshot).toString(), "wrong")
    yield* Effect.andThen(run(leader.words.propose("verify")), TestClock.adjust(10_000))
    yield* Effect.andThen(cluster.start(behind!.id), TestClock.adjust(10_000))
    assert.notInclude(Buffer.concat(log.snapshot).toString(), "wrong")
    assert.strictEqual(JSON.parse(log.alarms!).suspectUpTo, installed)
  })))

it.effect("two independent states and a copy outvote the fourth voter", () =>
  seeded(Effect.gen(function*() {
    const ids = ["n1", "n2", "n3", "n4"]
    const cluster = yield* MixedCluster.make({ ids, config, node: MixedCluster.mixed({ isSampled: true }) })
    const { followers: [behind, wrong], leader } = cluster
    yield* Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(1000))
    wrong!.disk.content.items[0] = "wrong"
    yield* Effect.andThen(install(cluster, behind!.id, leader.words.propose("b")), TestClock.adjust(10_000))
    assert.deepStrictEqual(wrong!.disk.content.items, ["a", "b", "b", "b"])
  })))

it("a copied part stays an unverified copy when a later snapshot keeps its disk", () => {
  const stored: Record<string, unknown> = {}
  const record = { read: (key: string) => stored[key], write: (all: object) => void Object.assign(stored, all) }
  let restores = 0
  const marks = new CopyMarks(["part"], { record, restoresOf: () => restores })
  marks.mark(5, true)
  restores++
  marks.mark(9, false)
  for (const each of [marks, new CopyMarks(["part"], { record, restoresOf: () => 0 })]) {
    assert.isTrue(each.needsVerify)
    assert.deepStrictEqual(each.copies, ["part"])
  }
})
