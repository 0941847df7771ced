/** The rebuild of a part from another member's snapshot, when more goes wrong in the meantime. */
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { eventually, run } = MixedCluster

it.effect.each([300, 5000])(
  "a damaged member does not copy a state that no majority has confirmed (after %i ms)",
  (delay) =>
    seeded(Effect.gen(function*() {
      const { alarms, all, restart } = yield* MixedCluster.make()
      const [wrong, right, damaged] = all()
      yield* run(right!.words.propose("a"))
      yield* TestClock.adjust(3000)
      wrong!.disk.content.items[0] = "wrong"
      damaged!.disk.discardDelay = delay
      damaged!.disk.control!.rebuild("the file is corrupt")
      yield* run(right!.words.propose("b"))
      yield* TestClock.adjust(10_000)
      yield* run(right!.words.propose("c"))
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual(right!.disk.content.items, ["a", "b", "c"])
      assert.include((yield* alarms).join(), "no majority agrees")
      yield* restart(damaged!.id)
      yield* eventually(Effect.sync(() => all().every(({ disk }) => disk.content.items.join() === "a,b,c")))
    }))
)

it.effect.each([2, 4])(
  "a damaged member is rebuilt if only its own state was disputed (%i members)",
  (size) =>
    seeded(Effect.gen(function*() {
      const ids = ["n1", "n2", "n3", "n4"].slice(0, size)
      const { alarms, followers: [damaged, ...others], leader, stop } = yield* MixedCluster.make({ ids })
      for (const { id } of others.slice(1)) yield* stop(id)
      damaged!.disk.content.items.push("wrong")
      yield* run(leader.words.propose("a"))
      yield* TestClock.adjust(3000)
      assert.include((yield* alarms).join(), "no majority agrees")
      damaged!.disk.control!.rebuild("the file is corrupt")
      yield* eventually(Effect.sync(() => damaged!.disk.content.items.join() === "a"))
    }))
)

/** An idle cluster whose states have been compared. A damaged `n2` tries `n1` first. */
const idleCluster = Effect.gen(function*() {
  const cluster = yield* MixedCluster.make({ node: (disk, own) => FakePart.make(FakePart.Words, disk)(own) })
  if (cluster.leader.id !== "n3") yield* run(cluster.leader.raft.transfer("n3"))
  yield* run(cluster.get("n3").words.propose("a"))
  yield* TestClock.adjust(3000)
  const itemsAfterWrite = Effect.gen(function*() {
    yield* TestClock.adjust(5000)
    yield* run(cluster.get("n3").words.propose("b"))
    yield* TestClock.adjust(10_000)
    return cluster.all().map(({ disk }) => disk.content.items.join())
  })
  return { ...cluster, itemsAfterWrite }
})

it.effect("a damaged member does not copy a state that has changed since its comparison, without an entry", () =>
  seeded(Effect.gen(function*() {
    const { get, itemsAfterWrite } = yield* idleCluster
    get("n1").disk.content.items[0] = "wrong"
    get("n2").disk.control!.rebuild("the file is corrupt")
    assert.deepStrictEqual(yield* itemsAfterWrite, ["a,b", "a,b", "a,b"])
  })))

it.effect("a snapshot from before a rebuild is withheld after a restart too, and then replaced", () =>
  seeded(Effect.gen(function*() {
    const { get, itemsAfterWrite, restart } = yield* idleCluster
    const { disk, raft } = get("n1")
    disk.content.items[0] = "wrong"
    yield* run(raft.snapshot)
    disk.control!.rebuild("the file is corrupt")
    yield* eventually(Effect.sync(() => disk.restores === 1))
    const restarted = yield* restart("n1")
    yield* TestClock.adjust(3000)
    const before = yield* restarted.raft.status
    get("n2").disk.control!.rebuild("the file is corrupt")
    yield* eventually(Effect.sync(() => get("n2").disk.restores === 1))
    assert.deepStrictEqual(yield* run(get("n2").words.read(undefined)), ["a"])
    assert.deepStrictEqual(yield* itemsAfterWrite, ["a,b", "a,b", "a,b"])
    assert.isAbove((yield* restarted.raft.status).snapshot, before.snapshot)
  })))

const withNames = (options: FakePart.Options = {}) => {
  const names = new Map(["n1", "n2", "n3"].map((id) => [id, new FakePart.FakeDisk()]))
  const node: MixedCluster.NodeOf = (disk, own) =>
    Replicated.node(
      [FakePart.make(FakePart.Names, names.get(own.id)!, options), FakePart.make(FakePart.Words, disk)],
      own
    )
  return { names, node }
}

it.effect.each(["kept", "restored"])(
  "a %s part that reports damage during the restore of another is rebuilt",
  (kind) =>
    seeded(Effect.gen(function*() {
      const { names, node } = withNames({ cannotCompare: true })
      const { followers: [follower], leader } = yield* MixedCluster.make({ node })
      const { disk, id, services } = follower!
      yield* run(
        Effect.all([Context.getUnsafe(leader.services, FakePart.Names).propose("x"), leader.words.propose("a")])
      )
      disk.restoreDelay = 5000
      disk.control!.rebuild("the file is corrupt")
      if (kind === "restored") names.get(id)!.control!.rebuild("the file is corrupt")
      yield* TestClock.adjust(4000)
      names.get(id)!.content.items[0] = "wrong"
      names.get(id)!.control!.rebuild("this file is corrupt too")
      yield* TestClock.adjust(20_000)
      assert.deepStrictEqual(yield* run(Context.getUnsafe(services, FakePart.Names).read(undefined)), ["x"])
    }))
)

it.effect("a part in memory keeps nothing from a rebuild that has failed halfway", () =>
  seeded(Effect.gen(function*() {
    const { names, node } = withNames({ isVolatile: true, cannotCompare: true })
    const { all, stop } = yield* MixedCluster.make({ node })
    const [first, second, damaged] = all()
    yield* run(second!.words.propose("a".repeat(600_000)))
    yield* TestClock.adjust(1000)
    yield* run(second!.raft.snapshot)
    damaged!.disk.discardDelay = 2000
    damaged!.disk.restoreDelay = 2000
    damaged!.disk.control!.rebuild("the file is corrupt")
    yield* run(Context.getUnsafe(second!.services, FakePart.Names).propose("x"))
    yield* TestClock.adjust(200)
    yield* run(first!.raft.snapshot)
    yield* eventually(Effect.sync(() => names.get(damaged!.id)!.restores === 1))
    yield* stop(first!.id)
    yield* TestClock.adjust(30_000)
    assert.deepStrictEqual(yield* run(Context.getUnsafe(damaged!.services, FakePart.Names).read(undefined)), ["x"])
  })))

it.effect("a part that reports damage while another waits for its rebuild is not used after a restart", () =>
  seeded(Effect.gen(function*() {
    const { names, node } = withNames({ cannotCompare: true })
    const { followers: [follower], leader, network, restart } = yield* MixedCluster.make({ node })
    const { disk, id } = follower!
    yield* run(Effect.all([Context.getUnsafe(leader.services, FakePart.Names).propose("x"), leader.words.propose("a")]))
    yield* TestClock.adjust(1000)
    yield* network.isolate(id)
    disk.control!.rebuild("the file is corrupt")
    yield* TestClock.adjust(2000)
    names.get(id)!.content.items[0] = "wrong"
    names.get(id)!.control!.rebuild("this file is corrupt too")
    yield* TestClock.adjust(100)
    const { services } = yield* restart(id)
    yield* network.heal
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(yield* run(Context.getUnsafe(services, FakePart.Names).read(undefined)), ["x"])
  })))

it.effect("a part in memory applies no command twice if the leader sends an older snapshot during a rebuild", () =>
  seeded(Effect.gen(function*() {
    const { node } = withNames({ cannotCompare: true, isVolatile: true })
    const { get, leader, network } = yield* MixedCluster.make({ node, config: { entriesKept: 1 } })
    if (leader.id !== "n3") yield* run(leader.raft.transfer("n3"))
    const namesOn = (id: string) => Context.getUnsafe(get(id).services, FakePart.Names)
    yield* network.isolate("n2")
    yield* run(Effect.forEach(["a", "b", "c", "d"], get("n3").words.propose))
    // The leader's snapshot has no section of the part. That of `n1`, which `n2` tries first, has one.
    yield* run(get("n3").raft.snapshot)
    yield* run(namesOn("n3").propose("x"))
    yield* TestClock.adjust(500)
    yield* run(get("n1").raft.snapshot)
    get("n2").disk.control!.rebuild("the file is corrupt")
    yield* TestClock.adjust(300)
    yield* network.heal
    yield* TestClock.adjust(6000)
    assert.deepStrictEqual(yield* run(namesOn("n2").read(undefined)), ["x"])
    assert.deepStrictEqual(yield* run(get("n2").words.read(undefined)), ["a", "b", "c", "d"])
  })))

it.effect("a member catches up from the snapshot of an idle leader that has rebuilt its state", () =>
  seeded(Effect.gen(function*() {
    // Only `n1` may lead, so no election appends an entry.
    const members = ["n1", "n2", "n3"].map((id) => ({ ...member(id), priority: id === "n1" ? 1 : 0 }))
    const node: MixedCluster.NodeOf = (disk, own) => MixedCluster.mixed()(disk, { ...own, bootstrap: { members } })
    const { leader, start, stop } = yield* MixedCluster.make({ node, config: { entriesKept: 1 } })
    yield* run(leader.words.propose("a"))
    yield* stop("n3")
    yield* run(Effect.forEach(["b", "c", "d"], leader.words.propose))
    yield* run(leader.raft.snapshot)
    leader.disk.control!.rebuild("the file is corrupt")
    yield* TestClock.adjust(5000)
    const { disk } = yield* start("n3")
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(disk.content.items, ["a", "b", "c", "d"])
    assert.deepStrictEqual([leader.disk.restores, disk.restores], [1, 1])
  })))

it.effect("an idle member applies its log after the leader's snapshot has overtaken its rebuild", () =>
  seeded(Effect.gen(function*() {
    const { followers: [follower], leader, network } = yield* MixedCluster.make({ config: { entriesKept: 1 } })
    const { disk, id } = follower!
    yield* network.isolate(id)
    yield* run(Effect.forEach(["a", "b", "c"], leader.words.propose))
    yield* run(leader.raft.snapshot)
    yield* run(leader.words.propose("d"))
    disk.restoreDelay = 3000
    disk.control!.rebuild("the file is corrupt")
    // The first attempt has timed out on both members, and the second starts during the restore.
    yield* TestClock.adjust(10_050)
    yield* network.heal
    yield* TestClock.adjust(5000)
    assert.deepStrictEqual(disk.content.items, ["a", "b", "c", "d"])
  })))
