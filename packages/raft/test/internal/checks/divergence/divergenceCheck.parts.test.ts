/** The divergence check compares, and repairs, each state machine of a node separately. */
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { errorOf, eventually, run } = MixedCluster

it.effect.each([0, 20])(
  "only the part that has diverged is discarded and rebuilt (delay %i)",
  (delay) =>
    seeded(Effect.gen(function*() {
      const names = new Map(["n1", "n2", "n3"].map((id) => [id, new FakePart.FakeDisk()]))
      const node: MixedCluster.NodeOf = (disk, options) =>
        Replicated.node([
          MixedCluster.counter(),
          FakePart.make(FakePart.Names, names.get(options.id)!),
          FakePart.make(FakePart.Words, disk)
        ], options)
      const { alarms, all, followers: [follower], leader } = yield* MixedCluster.make({ node })
      const { counter, disk, id, words } = follower!
      for (const each of all()) each.disk.delay = delay
      yield* run(Context.getUnsafe(leader.services, FakePart.Names).propose("x"))
      yield* run(Effect.all([leader.counter.Add({ amount: 1 }), words.propose("a")]))
      disk.content.items[0] = "wrong"
      yield* run(leader.words.propose("b"))
      yield* eventually(Effect.sync(() => disk.restores === 1))
      assert.include((yield* alarms).join(), `in test/Words, the state of ${id} has diverged`)
      yield* run(leader.counter.Add({ amount: 1 }))
      yield* eventually(Effect.map(alarms, ({ length }) => length === 0))
      assert.deepStrictEqual(yield* run(Effect.all([counter.Total(), words.read(undefined)])), [2, ["a", "b"]])
      assert.deepStrictEqual([disk.discards, names.get(id)!.discards, names.get(id)!.restores], [1, 0, 0])
    }))
)

it.effect("a typed service that diverges blocks its node, and discards no part", () =>
  seeded(Effect.gen(function*() {
    const steps: Record<string, number> = {}
    const node: MixedCluster.NodeOf = (disk, options) =>
      Replicated.node(
        [MixedCluster.counter(() => steps[options.id] ?? 1), FakePart.make(FakePart.Words, disk)],
        options
      )
    const { alarms, followers: [follower], leader } = yield* MixedCluster.make({ node })
    steps[follower!.id] = 2
    yield* run(Effect.all([leader.words.propose("a"), leader.counter.Add({ amount: 1 })]))
    yield* TestClock.adjust(5000)
    assert.lengthOf(yield* alarms, 3)
    assert.deepInclude(yield* errorOf(follower!.counter.Total()), { kind: "Blocked" })
    assert.deepStrictEqual([follower!.disk.discards, follower!.disk.restores], [0, 0])
  })))

it.effect("a part that runs alone is rebuilt, although its disk has every command", () =>
  seeded(Effect.gen(function*() {
    const node: MixedCluster.NodeOf = (disk, options) => FakePart.make(FakePart.Words, disk)(options)
    const { followers: [follower], leader } = yield* MixedCluster.make({ node })
    follower!.disk.content.items.push("wrong")
    yield* run(leader.words.propose("a"))
    yield* eventually(Effect.sync(() => follower!.disk.restores === 1))
    assert.deepStrictEqual(yield* run(follower!.words.read(undefined)), ["a"])
  })))

it.effect("during an upgrade, a part is compared with members that still run it alone", () =>
  seeded(Effect.gen(function*() {
    const node: MixedCluster.NodeOf = (disk, options) => FakePart.make(FakePart.Words, disk)(options)
    const { alarms, followers: [follower], leader, restart } = yield* MixedCluster.make({ node })
    yield* run(leader.words.propose("a"))
    const { disk, words } = yield* restart(follower!.id, MixedCluster.mixed())
    yield* run(words.propose("b"))
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual(yield* alarms, [])
    disk.content.items[0] = "wrong"
    yield* run(leader.words.propose("c"))
    yield* eventually(Effect.sync(() => disk.restores === 1))
    assert.lengthOf(yield* alarms, 3)
    assert.deepStrictEqual(yield* run(words.read(undefined)), ["a", "b", "c"])
  })))

it.effect("a part that was too slow for a comparison is compared at the same entry later", () =>
  seeded(Effect.gen(function*() {
    const { leader: { disk, words } } = yield* MixedCluster.make({ config: { requestTimeout: 60_000 } })
    yield* run(words.propose("a"))
    yield* TestClock.adjust(2000)
    yield* run(words.propose("slow 15000"))
    assert.isTrue(yield* run(disk.control!.awaitAgreement))
  })))

it.effect("a part that was too slow for its first comparison is compared without another entry", () =>
  seeded(Effect.gen(function*() {
    const { alarms, followers: [follower], leader, start, stop } = yield* MixedCluster.make()
    yield* stop(follower!.id)
    yield* run(leader.words.propose("a"))
    follower!.disk.content.items.push("wrong")
    follower!.disk.delay = 25_000
    yield* start(follower!.id)
    yield* TestClock.adjust(24_000)
    assert.deepStrictEqual(yield* alarms, [])
    yield* eventually(Effect.sync(() => follower!.disk.discards === 1))
  })))

it.effect("a tie's alarm ends once the late member's hash decides the vote", () =>
  seeded(Effect.gen(function*() {
    const cluster = yield* MixedCluster.make({ config: { electionTimeout: 2000 } })
    const { alarms, followers: [wrong, late], leader, network, start, stop } = cluster
    const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(50), millis / 50)
    yield* run(leader.words.propose("a"))
    yield* pass(3000)
    yield* stop(wrong!.id)
    wrong!.disk.content.items[0] = "changed"
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.ignore(leader.counter.Add({ amount: 1 })), 50)))
    yield* network.isolate(late!.id)
    yield* start(wrong!.id)
    yield* pass(1800)
    assert.include((yield* alarms).join(), "no majority agrees")
    yield* network.heal
    yield* pass(10_000)
    assert.deepStrictEqual([wrong!.disk.content.items, yield* alarms], [["a"], []])
  })))
