/** A tied member catches up like any other, and first sets its state aside. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Replicated from "effect-raft/Replicated"
import type { NamedFiles } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { clearAlarms, run } = MixedCluster
const wait = TestClock.adjust

/** Three members whose counters differ after `diverge`. The counter of `tied` is then 7777. */
const make = Effect.fnUntraced(function*(write: (files: NamedFiles) => NamedFiles["write"] = (files) => files.write) {
  const loaded = { chunks: 0 }
  const steps = new Map<string, number>()
  const cluster = yield* MixedCluster.make({
    config: { entriesKept: 1, electionTimeout: 2000, heartbeatInterval: 500 },
    node: (disk, options) =>
      Replicated.node(
        [FakePart.make(FakePart.Words, disk), MixedCluster.counter(() => steps.get(options.id) ?? 0)],
        options
      ),
    storage: ({ files = assert.fail("no files"), ...storage }) => ({
      ...storage,
      readSnapshot: (...range) => (loaded.chunks++, storage.readSnapshot(...range)),
      files: { ...files, write: (name, bytes) => (name.startsWith("tied") ? write(files) : files.write)(name, bytes) }
    })
  })
  const { followers, get, leader, network, start, stop } = cluster
  const [tied, third] = [followers[0]!.id, followers[1]!.id]
  steps.set(tied, 7777).set(third, 5555)
  const diverge = Effect.andThen(run(leader.counter.Add({ amount: 1 })), wait(3000))
  const compact = run(Effect.andThen(Effect.replicateEffect(leader.words.propose("word"), 3), leader.raft.snapshot))
  const outages = {
    partition: (id: string) => Effect.all([network.isolate(id), compact, network.heal, wait(6000)]),
    restart: (id: string) => Effect.all([stop(id), compact, start(id), wait(6000)])
  }
  const setAside = () => cluster.setAsideOn(tied)
  const total = Effect.suspend(() => run(get(tied).counter.Total(undefined, { consistency: "stale" })))
  yield* Effect.all([run(leader.words.propose("word")), diverge, run(leader.words.propose("word")), wait(1000)])
  return { ...cluster, ...outages, diverge, loaded, setAside, third, tied, total }
})

it.effect.each(["partition", "restart"] as const)(
  "a tied voter stores only its tied state machine, catches up after a %s, and completes the quorum",
  (outage) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* make()
      const { alarms, leader, setAside, stop, third, tied, total } = cluster
      assert.isEmpty(setAside())
      yield* cluster[outage](tied)
      assert.strictEqual(yield* total, 0)
      assert.deepStrictEqual(setAside().map((file) => [/\b7777\b/.test(file), file.includes("word")]), [[true, false]])
      yield* Effect.andThen(stop(third), run(leader.words.propose("word")))
      assert.include((yield* alarms).join(), "no majority agrees")
    }))
)

it.effect("a dispute sets one state aside, and the node keeps those of the last two disputes", () =>
  seeded(Effect.gen(function*() {
    const { diverge, partition, setAside, third, tied } = yield* make()
    yield* Effect.all([partition(tied), diverge, partition(tied)])
    const [first] = setAside()
    assert.lengthOf(setAside(), 1)
    yield* Effect.replicateEffect(Effect.all([partition(third), diverge, partition(tied)]), 2)
    assert.lengthOf(setAside(), 2)
    assert.notInclude(setAside(), first)
  })))

it.effect("the stored snapshot stays until the state is set aside, even if the alarm was cleared", () =>
  seeded(Effect.gen(function*() {
    const { get, partition, setAside, tied, total } = yield* make(
      (files) => (name, bytes) => Effect.delay(files.write(name, bytes), 8000)
    )
    yield* Effect.andThen(clearAlarms(get(tied).raft), partition(tied))
    assert.strictEqual((yield* get(tied).raft.status).snapshot, 0)
    yield* wait(8000)
    assert.deepStrictEqual([yield* total, setAside().length], [0, 1])
  })))

it.effect("reads do not make the leader load a chunk again while the voter sets its state aside", () =>
  seeded(Effect.gen(function*() {
    const { leader, loaded, partition, tied } = yield* make(() => () => Effect.never)
    yield* partition(tied)
    loaded.chunks = 0
    yield* run(Effect.replicateEffect(Effect.delay(leader.counter.Total(), 4), 100))
    assert.isAtMost(loaded.chunks, 1)
  })))

it.effect("a voter catches up although its state cannot be stored", () =>
  seeded(Effect.gen(function*() {
    const { partition, tied, total } = yield* make(() => () => Effect.die("the disk is full"))
    yield* partition(tied)
    assert.strictEqual(yield* total, 0)
  })))

it.effect("the rebuild of a damaged part sets the other, tied state machine aside", () =>
  seeded(Effect.gen(function*() {
    const { get, partition, setAside, third, tied, total } = yield* make()
    yield* partition(third)
    get(tied).disk.control!.rebuild("the file is corrupt")
    yield* wait(10_000)
    assert.strictEqual(yield* total, 0)
    assert.match(setAside().join(), /\b7777\b/)
  })))
