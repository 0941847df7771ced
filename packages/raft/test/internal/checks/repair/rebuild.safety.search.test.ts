/** A correct state is never outvoted by a wrong state and its copies. See `stateHashes.ts` for the rule. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Random } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { TestClock } from "effect/testing"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { member, seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { eventually, run } = MixedCluster

const config = { entriesKept: 1, electionTimeout: 1000, heartbeatInterval: 250 }

const lone: MixedCluster.NodeOf = (disk, options) => FakePart.make(FakePart.Words, disk)(options)

it.effect.each([false, true])(
  "a rebuilt member and its wrong source do not outvote a slow member (restart: %s)",
  (restarts) =>
    seeded(Effect.gen(function*() {
      const { alarms, followers: [damaged, slow], leader, restart } = yield* MixedCluster.make()
      slow!.disk.delay = 8000
      yield* run(leader.words.propose("a"))
      leader.disk.content.items[0] = "wrong"
      damaged!.disk.control!.rebuild("the file is corrupt")
      yield* eventually(Effect.sync(() => damaged!.disk.restores === 1))
      if (restarts) yield* restart(damaged!.id)
      slow!.disk.delay = 0
      yield* run(leader.words.propose("b"))
      yield* TestClock.adjust(30_000)
      assert.deepStrictEqual(slow!.disk.content.items, ["a", "b"])
      assert.include((yield* alarms).join(), "no majority agrees")
    }))
)

it.effect.each([false, true])(
  "a wrong leader and the receiver of its snapshot do not outvote a member that was down (sampled: %s)",
  (isSampled) =>
    seeded(Effect.gen(function*() {
      const { alarms, followers: [behind, right], leader, start, stop } = yield* MixedCluster.make({
        config,
        node: MixedCluster.mixed({ isSampled })
      })
      yield* stop(behind!.id)
      yield* run(Effect.forEach(["a", "b", "c"], right!.words.propose))
      leader.disk.content.items[0] = "wrong"
      yield* stop(right!.id)
      yield* run(leader.raft.snapshot)
      yield* start(behind!.id)
      yield* eventually(Effect.sync(() => behind!.disk.restores === 1))
      yield* start(right!.id)
      yield* run(leader.words.propose("d"))
      yield* TestClock.adjust(10_000)
      yield* run(leader.words.propose("verify"))
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual(right!.disk.content.items, ["a", "b", "c", "d"])
      assert.include((yield* alarms).join(), `${behind!.id} copied`)
    }))
)

it.effect("a confirmed copy counts, so that each member in turn can be rebuilt", () =>
  seeded(Effect.gen(function*() {
    const { all } = yield* MixedCluster.make()
    for (const { disk, words } of all()) {
      disk.content.items.push("wrong")
      yield* run(words.propose("a"))
      yield* TestClock.adjust(4000)
    }
    for (const { disk } of all()) assert.deepStrictEqual(disk.content.items, ["a", "a", "a"])
  })))

it.effect("a damaged leader that no member may replace is rebuilt, and then verifies its copy", () =>
  seeded(Effect.gen(function*() {
    const members = ["n1", "n2", "n3"].map((id) => ({ ...member(id), priority: id === "n1" ? 1 : 0 }))
    const node: MixedCluster.NodeOf = (disk, own) =>
      MixedCluster.mixed({ isSampled: true })(disk, { ...own, bootstrap: { members } })
    const { leader: { disk, words } } = yield* MixedCluster.make({ node })
    yield* run(words.propose("a"))
    disk.control!.rebuild("the file is corrupt")
    yield* eventually(Effect.sync(() => disk.restores === 1))
    yield* eventually(Effect.sync(() => disk.content.verified === "a"))
  })))

it.effect("a member that always lags by many comparisons is compared too", () =>
  seeded(Effect.gen(function*() {
    const { followers: [slow], leader } = yield* MixedCluster.make({ node: lone })
    const write = Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(1000))
    slow!.disk.delay = 12_000
    yield* write
    slow!.disk.content.items.push("wrong")
    yield* Effect.replicateEffect(write, 40)
    assert.strictEqual(slow!.disk.discards, 1)
  })))

it.effect("a leader's snapshot is never on disk without the mark that it is a copy", () =>
  seeded(Effect.gen(function*() {
    const { disks, followers: [behind], leader, start, stop } = yield* MixedCluster.make({
      config,
      storage: (storage) => ({ ...storage, keepAlarms: (text) => Effect.delay(storage.keepAlarms!(text), 300) })
    })
    yield* stop(behind!.id)
    yield* run(Effect.andThen(Effect.forEach(["a", "b", "c"], leader.words.propose), leader.raft.snapshot))
    yield* start(behind!.id)
    const { log } = disks.get(behind!.id)!
    yield* eventually(Effect.sync(() => log.snapshot.length > 0))
    const stored = log.alarms ?? ""
    for (const id of disks.keys()) yield* stop(id)
    assert.match(stored, /"copiedAt":\{[^}]*"test\/Words":[1-9]/)
  })))

it.effect("a member is rebuilt after all members that outvoted it have been replaced", () =>
  seeded(Effect.gen(function*() {
    const { disks, followers: [wrong, other], leader, start } = yield* MixedCluster.make()
    // The slow discard delays the first attempt until the membership has changed.
    wrong!.disk.discardDelay = 10_000
    wrong!.disk.content.items.push("wrong")
    yield* Effect.andThen(run(leader.words.propose("a")), TestClock.adjust(2000))
    for (const id of ["n4", "n5"]) {
      disks.set(id, { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
      yield* start(id, (disk) => MixedCluster.mixed()(disk, { id }))
      yield* run(leader.raft.changeMembership({ _tag: "AddLearner", member: member(id) }))
      yield* TestClock.adjust(1000)
      yield* run(leader.raft.changeMembership({ _tag: "Promote", id }))
    }
    for (const { id } of [other!, leader]) yield* run(leader.raft.changeMembership({ _tag: "Remove", id }))
    assert.strictEqual(wrong!.disk.restores, 0)
    yield* TestClock.adjust(15_000)
    assert.deepStrictEqual(wrong!.disk.content.items, ["a"])
  })))

it.effect("a scan that outlasts the request timeout does not keep the part busy", () =>
  seeded(Effect.gen(function*() {
    const { all, followers: [damaged], leader } = yield* MixedCluster.make({
      config: { ...config, requestTimeout: 2000 },
      node: MixedCluster.mixed({ isSampled: true })
    })
    yield* run(leader.words.propose("a"))
    for (const { disk } of all()) disk.verifyDelay = 5000
    damaged!.disk.control!.rebuild("the file is corrupt")
    yield* TestClock.adjust(75_000)
    assert.strictEqual(damaged!.disk.restores, 1)
    assert.strictEqual(yield* run(leader.words.propose("b")), 2)
  })))

const firstSeed = Number(process.env["SEED"] ?? 0) * 1000
const seeds = Array.from({ length: Seeds.amount(12, 100, 4) }, (_, i) => firstSeed + i)

const isWrong = ({ content }: FakePart.FakeDisk) => JSON.stringify(content).includes("wrong")

it.effect.each(seeds)(
  "under random faults, no correct state is outvoted and no difference is silent (seed %i)",
  (seed) =>
    Effect.gen(function*() {
      const ids = ["n1", "n2", "n3", "n4", "n5"].slice(0, seed % 4 === 3 ? 5 : 3)
      const cluster = yield* MixedCluster.make({
        ids,
        config,
        node: seed % 3 === 0 ? lone : MixedCluster.mixed({ isSampled: seed % 3 === 1 })
      })
      const { alarms, all, get, network, restart } = cluster
      const [damaged, outvoted, acknowledged] = [new Set<string>(), new Set<string>(), new Set<string>()]
      for (const { disk, id } of all()) {
        disk.onDiscard = () => void (damaged.delete(id) || isWrong(disk) || outvoted.add(id))
      }
      const background = <A, E>(effect: Effect.Effect<A, E>) => Effect.asVoid(Effect.forkChild(Effect.ignore(effect)))
      const write = (id: string, word: string) =>
        background(Effect.map(get(id).words.propose(word), () => acknowledged.add(word)))
      yield* run(get("n1").words.propose("first"))
      let corruptions = 0
      const faultsOf = ({ disk, id, raft }: ReturnType<typeof get>) => ({
        corrupt: Effect.sync(() => {
          if (corruptions < seed % 5 && disk.content.items.length > 0) disk.content.items[0] = `wrong ${corruptions++}`
        }),
        damage: Effect.sync(() => {
          damaged.add(id)
          disk.control!.rebuild("the file is corrupt")
        }),
        slow: Effect.sync(() => void (disk.delay = disk.delay === 0 ? 6000 : 0)),
        restart: Effect.asVoid(restart(id)),
        isolate: Effect.andThen(network.heal, network.isolate(id)),
        heal: network.heal,
        snapshot: background(raft.snapshot)
      })
      // Without calm periods, a member would suffer its next fault before a comparison could outvote it.
      const recover = Effect.andThen(network.heal, () => {
        for (const { disk } of all()) disk.delay = 0
        return TestClock.adjust(12_000)
      })
      for (let step = 0; step < 24; step++) {
        const [first, second, third] = (yield* Random.shuffle(all())).map(faultsOf)
        // Independent faults rarely coincide like this.
        const together = Effect.all([
          yield* Random.choice([first!.slow, first!.isolate]),
          Effect.andThen(write(yield* Random.choice(ids), `before ${step}`), TestClock.adjust(5)),
          second!.corrupt,
          third!.damage,
          TestClock.adjust(4000)
        ], { discard: true })
        yield* step % 12 === seed % 2
          ? together
          : step % 4 === 2
          ? recover
          : yield* Random.choice(Object.values(first!))
        yield* write(yield* Random.choice(ids), `word ${step}`)
        yield* TestClock.adjust(yield* Random.choice([10, 300, 1500, 4000]))
      }
      yield* recover
      // A restart is the documented way forward for a member that finds no source.
      for (const id of ids) {
        yield* Effect.andThen(write(id, `last ${id}`), TestClock.adjust(12_000))
        if (get(id).disk.isDiscarded) yield* restart(id)
      }
      yield* background(get("n1").words.propose("verify"))
      yield* Effect.andThen(write("n1", "end"), TestClock.adjust(20_000))

      assert.deepStrictEqual([...outvoted], [])
      const states = all().map(({ disk }) => disk.content.items)
      for (const items of states) assert.lengthOf(items, new Set(items).size)
      if (corruptions === 0) assert.deepStrictEqual(yield* alarms, [])
      if ((yield* alarms).join().includes("no majority agrees")) return
      for (const items of states) assert.deepStrictEqual(items, states[0])
      assert.includeMembers(states[0]!, [...acknowledged, "end"])
    }).pipe(Random.withSeed(seed), Effect.provide(Logger.layer([])))
)
