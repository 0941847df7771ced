/** Snapshots and restarts of a node whose part keeps its state on its own disk. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Stream } from "effect"
import { LastResort } from "effect-raft/engine"
import * as Part from "effect-raft/Part"
import * as Replicated from "effect-raft/Replicated"
import * as SnapshotSections from "effect-raft/shared/SnapshotSections"
import * as Text from "effect-raft/shared/Text"
import { Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { elapse, member, result, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { eventually, run } = MixedCluster

const alone = (part: FakePart.Options): MixedCluster.NodeOf => (disk, options) =>
  FakePart.make(FakePart.Words, disk, part)(options)

const layouts = { "alongside a typed service": MixedCluster.mixed(), alone: alone({}) }
const names = ["alongside a typed service", "alone"] as const

it.effect.each(names)(
  "a restart neither restores nor reapplies what the disk of a part has (%s)",
  (name) =>
    seeded(Effect.gen(function*() {
      const { leader, restart } = yield* MixedCluster.make({ ids: ["n1"], node: layouts[name] })
      yield* run(leader.words.propose("a"))
      // The snapshot's index is then above the part's last command.
      if (name !== "alone") yield* run(leader.counter.Add({ amount: 1 }))
      yield* run(leader.raft.snapshot)
      const second = yield* restart("n1")
      assert.strictEqual(yield* run(second.words.propose("b")), 2)
      const third = yield* restart("n1")
      assert.deepStrictEqual(yield* run(third.words.read(undefined)), ["a", "b"])
      assert.deepStrictEqual([third.disk.restores, third.disk.batches], [0, [1, 1]])
      if (name !== "alone") assert.strictEqual(yield* run(third.counter.Total()), 1)
    }))
)

it.effect.each(names)(
  "a part whose disk was lost is rebuilt from the snapshot and the log (%s)",
  (name) =>
    seeded(Effect.gen(function*() {
      const { leader, start, stop } = yield* MixedCluster.make({ ids: ["n1"], node: layouts[name] })
      yield* run(Effect.all([leader.words.propose("a"), leader.raft.snapshot, leader.words.propose("b")]))
      yield* stop("n1")
      leader.disk.clear()
      assert.deepStrictEqual(yield* run((yield* start("n1")).words.read(undefined)), ["a", "b"])
    }))
)

it.effect.each(names)(
  "a part whose last command the log has lost is reset (%s)",
  (name) =>
    seeded(Effect.gen(function*() {
      const { leader, start, stop } = yield* MixedCluster.make({ ids: ["n1"], node: layouts[name] })
      yield* run(leader.words.propose("a"))
      yield* stop("n1")
      const { content } = leader.disk
      content.items.push("lost")
      content.position = { ...content.position, index: content.position.index + 3 }
      const { disk, words } = yield* start("n1")
      assert.strictEqual(yield* run(words.propose("b")), 2)
      assert.deepStrictEqual([disk.resets, disk.content.items], [1, ["a", "b"]])
    }))
)

it.effect.each([[0, 0], [1, 1]] as const)(
  "after a disaster recovery and a snapshot, only a part with another history is reset (%j)",
  ([otherTerm, resets]) =>
    seeded(Effect.gen(function*() {
      const { followers, leader, start, stop } = yield* MixedCluster.make({ config: { entriesKept: 1 } })
      yield* run(leader.words.propose("a"))
      for (const { id } of followers) yield* stop(id)
      yield* TestClock.adjust(3000)
      const plan = LastResort.plan([yield* leader.raft.summary])
      if (typeof plan === "string") return assert.fail(plan)
      yield* run(leader.raft.forceMembership(plan))
      yield* run(Effect.replicateEffect(leader.counter.Add({ amount: 1 }), 5))
      yield* run(leader.raft.snapshot)
      const { content } = leader.disk
      content.position = { ...content.position, term: content.position.term + otherTerm }
      for (let restarts = 0; restarts < 2; restarts++) {
        yield* stop(leader.id)
        const { counter, raft, words } = yield* start(leader.id)
        assert.deepStrictEqual(yield* run(words.read(undefined)), ["a"])
        yield* run(Effect.andThen(counter.Add({ amount: 1 }), raft.snapshot))
      }
      assert.deepStrictEqual([leader.disk.resets, leader.disk.restores], [resets, resets])
    }))
)

it.effect("a lagging member installs one snapshot with the state of every service", () =>
  seeded(Effect.gen(function*() {
    const { followers: [follower], leader, start, stop } = yield* MixedCluster.make({ config: { entriesKept: 1 } })
    yield* run(leader.words.propose("a"))
    yield* stop(follower!.id)
    yield* run(
      Effect.all([leader.words.propose("b"), leader.counter.Add({ amount: 2 }), leader.counter.Add({ amount: 3 })])
    )
    yield* TestClock.adjust(2000)
    yield* run(leader.raft.snapshot)
    const { counter, disk, words } = yield* start(follower!.id)
    assert.deepStrictEqual(yield* run(Effect.all([counter.Total(), words.read(undefined)])), [5, ["a", "b"]])
    assert.strictEqual(disk.restores, 1)
  })))

it.effect("no snapshot is taken while the disk of a part is ahead of the replay", () =>
  seeded(Effect.gen(function*() {
    const taken: Array<number> = []
    const config = { snapshotEntries: 1000 }
    // A sole node would not show this, because it also postpones snapshots while it checks its replay.
    const { followers: [follower], leader, restart } = yield* MixedCluster.make({
      config,
      storage: (storage) => ({
        ...storage,
        takeSnapshot: (index, bytes) => (taken.push(index), storage.takeSnapshot(index, bytes))
      })
    })
    yield* run(Effect.replicateEffect(leader.words.propose("a"), 10))
    yield* run(follower!.words.read(undefined))
    config.snapshotEntries = 4
    const { raft, words } = yield* restart(follower!.id)
    yield* run(Effect.andThen(words.read(undefined), raft.snapshot))
    assert.isNotEmpty(taken)
    assert.isAtLeast(Math.min(...taken), leader.disk.content.position.index)
  })))

it.effect.each(names)(
  "a remote client's stale reads do not go backwards after one from a disk that is ahead of the replay (%s)",
  (name) =>
    seeded(Effect.gen(function*() {
      const node = (name === "alone" ? alone : MixedCluster.mixed)({ served: { checkQuery: () => {} } })
      const { followers: [behind, other], leader, start, stop, transport } = yield* MixedCluster.make({ node })
      yield* run(behind!.words.propose("a"))
      yield* TestClock.adjust(2000)
      yield* stop(behind!.id)
      yield* run(leader.words.propose("b"))
      yield* Effect.forEach([leader.id, other!.id], stop)
      yield* start(leader.id)
      const Remote = Part.remote<"Remote">(FakePart.Words.key)
      const client = Replicated.client([Remote], { members: [leader.id, behind!.id].map(member), requestTimeout: 2000 })
      const remote = Context.get(yield* run(Layer.build(Layer.provide(client, transport))), Remote)
      const read = remote.read(undefined, { consistency: "stale" })
      assert.deepStrictEqual(yield* run(Effect.all([read, read])), [["a", "b"], ["a", "b"]])
      yield* stop(leader.id)
      yield* start(behind!.id)
      assert.notDeepEqual<unknown>(yield* result(read), Exit.succeed(["a"]))
      yield* start(leader.id)
      yield* TestClock.adjust(3000)
      assert.deepStrictEqual(yield* run(read), ["a", "b"])
    }))
)

it.effect("a disk is restored from a section whose author did not know the part's last command", () =>
  seeded(Effect.gen(function*() {
    const onDisk = { isUnprefixed: true }
    const inMemory = (layout: typeof alone): MixedCluster.NodeOf => (_, options) =>
      layout({ ...onDisk, isVolatile: true })(new FakePart.FakeDisk(), options)
    const { leader, restart } = yield* MixedCluster.make({ ids: ["n1"], node: alone(onDisk) })
    yield* run(leader.words.propose("a"))
    const second = yield* restart("n1", inMemory(alone))
    yield* run(Effect.andThen(second.words.propose("b"), second.raft.snapshot))
    const third = yield* restart("n1", inMemory(MixedCluster.mixed))
    yield* run(Effect.andThen(third.counter.Add({ amount: 1 }), third.raft.snapshot))
    const { words } = yield* restart("n1", MixedCluster.mixed(onDisk))
    assert.deepStrictEqual(yield* run(words.read(undefined)), ["a", "b"])
  })))

it.effect("typed services continue while a part writes a slow snapshot", () =>
  seeded(Effect.gen(function*() {
    const { leader: { counter, disk, raft, words } } = yield* MixedCluster.make({
      ids: ["n1"],
      config: { snapshotEntries: 10 }
    })
    yield* run(words.propose("a"))
    disk.snapshotDelay = 5000
    const adds = Effect.replicateEffect(counter.Add({ amount: 1 }), 150, { discard: true })
    assert.deepStrictEqual(yield* elapse(Effect.andThen(adds, counter.Total()), 2000), Exit.succeed(150))
    yield* eventually(Effect.map(raft.status, ({ snapshot }) => snapshot > 0))
  })))

it.effect("alongside a large part, a restart replays at most 20 times snapshotEntries typed commands", () =>
  seeded(Effect.gen(function*() {
    const config = { snapshotEntries: 5, maxCommandBytes: 3 << 20, maxMessageBytes: 4 << 20 }
    const { leader: { counter, raft, words } } = yield* MixedCluster.make({ ids: ["n1"], config })
    yield* run(words.propose("x".repeat(2 << 20)))
    const large = yield* run(raft.snapshot)
    const add = (count: number) => run(Effect.replicateEffect(counter.Add({ amount: 1 }), count))
    yield* add(99)
    yield* TestClock.adjust(100)
    assert.strictEqual((yield* raft.status).snapshot, large)
    yield* add(1)
    yield* eventually(Effect.map(raft.status, ({ snapshot }) => snapshot === large + 100))
  })))

it.effect.each([0, 1])(
  "a snapshot that fails after %i chunks releases the snapshots of the parts",
  (chunks) =>
    seeded(Effect.gen(function*() {
      let failures = 1
      const full = new StorageError({ reason: new Failed({ operation: "write", path: "disk", cause: "full" }) })
      const { leader: { disk, raft, words } } = yield* MixedCluster.make({
        ids: ["n1"],
        storage: (storage) => ({
          ...storage,
          takeSnapshot: (index, bytes) =>
            failures-- > 0
              ? Effect.andThen(Stream.runDrain(Stream.take(bytes, chunks)), Effect.fail(full))
              : storage.takeSnapshot(index, bytes)
        })
      })
      yield* run(words.propose("a"))
      yield* Effect.forkChild(Effect.exit(raft.snapshot))
      yield* TestClock.adjust(100)
      assert.deepStrictEqual([failures, disk.openSnapshots], [0, 0])
    }))
)

const chunksOf = (...texts: ReadonlyArray<string>) => Stream.fromIterable(texts.map(Text.encode))
const textOf = <E>(bytes: Stream.Stream<Uint8Array, E>) => Stream.mkString(Stream.decodeText(bytes))

const written = Effect.map(
  Stream.runCollect(SnapshotSections.write([
    { id: "a", last: 0, bytes: Stream.rechunk(chunksOf("one", "", "two"), 1) },
    { id: "b", last: 7, bytes: chunksOf() },
    { id: "c", last: 9, bytes: chunksOf("", "th", "ree") }
  ])),
  (chunks) => Uint8Array.from(chunks.flatMap((chunk) => [...chunk]))
)

const readAll = (bytes: Uint8Array, chunkBytes: number, skipped = "") =>
  Effect.scoped(Effect.gen(function*() {
    const count = Math.ceil(bytes.length / chunkBytes)
    const chunks = Array.from({ length: count }, (_, i) => bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes))
    const opened = yield* SnapshotSections.open(Stream.fromIterable(chunks))
    if (opened._tag === "Single") return [yield* textOf(opened.bytes)]
    return yield* Effect.forEach(opened.sections, ({ bytes, id, last }) =>
      id === skipped
        ? Effect.as(Stream.runHead(bytes), id)
        : Effect.map(textOf(bytes), (text) => `${id} ${last} ${text}`))
  }))

it.effect.each([1, 3, 1000])(
  "sections round-trip in chunks of %i bytes, also if one is read in part",
  (chunkBytes) =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* readAll(yield* written, chunkBytes), ["a 0 onetwo", "b 7 ", "c 9 three"])
      assert.deepStrictEqual(yield* readAll(yield* written, chunkBytes, "a"), ["a", "b 7 ", "c 9 three"])
      for (const text of ["", "[1]", "a snapshot without sections"]) {
        assert.deepStrictEqual(yield* readAll(Text.encode(text), chunkBytes), [text])
      }
    })
)

it.effect("a truncated snapshot, or one of a newer version, is rejected", () =>
  Effect.gen(function*() {
    const bytes = yield* written
    for (let length = 6; length < bytes.length; length++) {
      assert.isTrue(Exit.hasDies(yield* Effect.exit(readAll(bytes.subarray(0, length), 5))), `${length} bytes`)
    }
    assert.include(String(yield* Effect.exit(readAll(bytes.with(6, 2), 5))), "newer version")
  }))
