/** A part's apply queue: a slow part delays only itself, and everything that waits for it is bounded. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Metric, Stream } from "effect"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { elapse, result, seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "./FakePart.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { Counter, errorOf, eventually, run } = MixedCluster

const fork = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

it.effect("typed services and other parts continue during a slow command, and later commands form one batch", () =>
  seeded(Effect.gen(function*() {
    const node: MixedCluster.NodeOf = (disk, options) =>
      Replicated.node([
        FakePart.make(FakePart.Words, disk),
        MixedCluster.counter(),
        FakePart.make(FakePart.Names, new FakePart.FakeDisk(), { isVolatile: true })
      ], options)
    const { followers: [follower] } = yield* MixedCluster.make({ node })
    const { counter, disk, services, words } = follower!
    yield* run(words.propose("a"))
    yield* TestClock.adjust(3000)
    const slow = yield* fork(words.propose("slow 2000"))
    yield* eventually(Effect.sync(() => disk.batches.length === 2))
    const read = yield* fork(words.read(undefined))
    const later = yield* fork(Effect.forEach(["b", "c"], words.propose, { concurrency: 2 }))
    const others = Effect.all([
      counter.Add({ amount: 2 }),
      counter.Total(),
      Context.getUnsafe(services, FakePart.Names).propose("x")
    ])
    assert.deepStrictEqual<unknown>(yield* elapse(others, 200), Exit.succeed([2, 2, 1]))
    assert.isUndefined(read.pollUnsafe())
    assert.deepStrictEqual(yield* run(Effect.all([Fiber.join(slow), Fiber.join(later)])), [2, [3, 4]])
    assert.include(String(yield* Fiber.join(read)), "slow 2000")
    assert.deepStrictEqual(disk.batches, [1, 1, 2])
  })))

it.effect("callers of a slow part time out: a command is unknown, and a query is busy", () =>
  seeded(Effect.gen(function*() {
    const { leader: { disk, raft, words } } = yield* MixedCluster.make({ config: { requestTimeout: 1000 } })
    const error = yield* errorOf(words.propose("slow 5000"))
    assert(error._tag === "Unknown")
    assert.strictEqual(yield* raft.outcomeOf(error.position!), "Committed")
    assert.deepInclude(yield* errorOf(words.read(undefined, { consistency: "stale" })), { kind: "Lagging" })
    yield* eventually(Effect.sync(() => disk.content.items.length === 1))
  })))

it.effect("a backlog shows in the status, the metrics, the explanation and the readiness", () =>
  seeded(Effect.gen(function*() {
    const { followers: [follower], leader, operator } = yield* MixedCluster.make()
    const { disk, id, raft, services } = follower!
    yield* run(leader.words.propose("a"))
    yield* TestClock.adjust(100)
    disk.delay = 4000
    yield* run(Effect.all([leader.words.propose("bb"), leader.counter.Add({ amount: 1 })]))
    yield* TestClock.adjust(1000)
    const { applied, parts } = yield* run((yield* operator).node(id).status)
    const figures = { diskBytes: 1, details: { items: 1 } }
    assert.deepStrictEqual(parts, [{ id: "test/Words", applied: applied - 2, queued: 1, queuedBytes: 3, ...figures }])
    const queued = (yield* Metric.snapshot).filter((each) => each.id === "effect_raft_part_queued_commands")
    assert.deepStrictEqual(
      queued.find(({ attributes }) => attributes?.node === id && attributes.part === "test/Words")?.state,
      { value: 1n }
    )
    assert.include((yield* raft.explain()).reasons.join(), "test/Words has a backlog")
    const ready = yield* fork(Effect.provideContext(Raft.ready, services))
    yield* TestClock.adjust(1000)
    assert.isUndefined(ready.pollUnsafe())
    yield* run(Fiber.join(ready))
    assert.deepInclude((yield* raft.status).parts![0], { applied, queued: 0, queuedBytes: 0 })
  })))

it.effect.each([0, 1])(
  "a leader that shuts down avoids follower %i if its part has a backlog",
  (slow) =>
    seeded(Effect.gen(function*() {
      const { awaitLeader, followers, leader, stop } = yield* MixedCluster.make({ config: { shutdownTimeout: 2000 } })
      followers[slow]!.disk.delay = 10_000
      yield* run(leader.words.propose("a"))
      yield* TestClock.adjust(2000)
      yield* stop(leader.id)
      assert.strictEqual((yield* awaitLeader).id, followers[1 - slow]!.id)
      for (const { id } of followers) yield* stop(id)
    }))
)

it.effect("a full queue rejects the part's commands, and at four times the limit the node waits", () =>
  seeded(Effect.gen(function*() {
    const config = { maxCommandBytes: 5 << 20, maxMessageBytes: 8 << 20 }
    const { followers: [follower], leader } = yield* MixedCluster.make({ config })
    const { counter, disk, raft, words } = follower!
    const large = `skip ${"x".repeat(4 << 20)}`
    const add = (count: number) => run(Effect.replicateEffect(leader.words.propose(large), count))
    disk.delay = 15_000
    yield* add(4)
    yield* TestClock.adjust(100)
    assert.deepInclude(yield* errorOf(words.propose("a")), { _tag: "Busy", kind: "Overloaded" })
    assert.strictEqual(yield* run(counter.Add({ amount: 1 })), 1)
    yield* add(14)
    yield* TestClock.adjust(100)
    assert.strictEqual((yield* raft.status).parts![0]!.queued, 16)
    disk.delay = 0
    yield* eventually(Effect.map(raft.status, ({ applied, commit }) => applied === commit))
    assert.strictEqual(yield* run(words.propose("a")), 1)
  })))

it.effect.each([0, 10])(
  "a failed command raises one alarm and fails only its caller (delay %i)",
  (delay) =>
    seeded(Effect.gen(function*() {
      const { alarms, leader: { disk, words } } = yield* MixedCluster.make({ ids: ["n1"] })
      disk.delay = delay
      assert.include(String(yield* result(words.propose("throw"))), "it threw")
      assert.strictEqual(yield* run(words.propose("a")), 1)
      assert.lengthOf(yield* alarms, 1)
    }))
)

it.effect.each([[0, "crash"], [10, "crash"], [10, "interrupt"]] as const)(
  "a part that fails stops the node (%j)",
  ([delay, command]) =>
    seeded(Effect.gen(function*() {
      const { leader: { disk, raft, words } } = yield* MixedCluster.make({ ids: ["n1"] })
      disk.delay = delay
      assert.include(["Unknown", "Fatal"], (yield* errorOf(words.propose(command)))._tag)
      assert.strictEqual((yield* run(raft.stopped)).reason, "StateMachine")
    }))
)

it.effect.each([0, 10])(
  "an unsupported command blocks the node until its upgrade (delay %i)",
  (delay) =>
    seeded(Effect.gen(function*() {
      const config = { snapshotEntries: 2 }
      const { followers: [old, other], leader, restart } = yield* MixedCluster.make({ config })
      leader.disk.isUpgraded = other!.disk.isUpgraded = true
      old!.disk.delay = delay
      yield* run(Effect.all([leader.words.propose("a"), leader.words.propose("new")]))
      yield* run(
        Effect.replicateEffect(Effect.andThen(leader.counter.Add({ amount: 1 }), leader.words.propose("b")), 3)
      )
      yield* TestClock.adjust(1000)
      assert.include((yield* old!.raft.explain()).reasons.join(), "upgrade the part")
      assert.deepInclude(yield* errorOf(old!.words.read(undefined, { consistency: "stale" })), { kind: "Blocked" })
      assert.deepStrictEqual(old!.disk.content.items, ["a"])
      old!.disk.isUpgraded = true
      const { counter, words } = yield* restart(old!.id)
      assert.deepStrictEqual(yield* run(words.read(undefined)), ["a", "new", "b", "b", "b"])
      assert.strictEqual(yield* run(counter.Total()), 3)
    }))
)

it.effect("an operator skips a stuck entry of a part, while the typed services keep running", () =>
  seeded(Effect.gen(function*() {
    const { alarms, leader, operator } = yield* MixedCluster.make({ config: { requestTimeout: 1000 } })
    const error = yield* errorOf(leader.words.propose("hang"))
    assert(error._tag === "Unknown")
    assert.lengthOf(yield* alarms, 3)
    assert.strictEqual(yield* run(leader.counter.Add({ amount: 1 })), 1)
    yield* run((yield* operator).node(leader.id).skipEntry!(error.position!.index))
    assert.strictEqual(yield* run(leader.words.propose("a")), 1)
    yield* eventually(Effect.map(alarms, ({ length }) => length === 0))
  })))

it.effect.each(["alongside a part that can skip", "alone"])(
  "a call that takes 30 seconds raises an alarm until it ends, and a series of shorter calls does not (%s)",
  (layout) =>
    seeded(Effect.gen(function*() {
      const node: MixedCluster.NodeOf = (disk, options) => {
        const words = FakePart.make(FakePart.Words, disk, { cannotSkip: true })
        const names = FakePart.make(FakePart.Names, new FakePart.FakeDisk())
        return layout === "alone" ? words(options) : Replicated.node([words, names], options)
      }
      const { alarms, leader: { raft, words } } = yield* MixedCluster.make({ ids: ["n1"], node })
      for (const command of ["slow 20000", "slow 20000", "slow 40000"]) {
        yield* fork(words.propose(command))
        yield* TestClock.adjust(19_000)
        assert.deepStrictEqual(yield* alarms, [])
      }
      yield* TestClock.adjust(15_000)
      const [alarm] = (yield* raft.status).alarms
      assert.deepInclude(alarm, { kind: "stuck", about: "part test/Words" })
      assert.match(alarm!.message, /test\/Words has not finished entry \d+/)
      yield* TestClock.adjust(5000)
      assert.deepStrictEqual((yield* raft.status).alarms, [alarm!])
      yield* TestClock.adjust(6000)
      assert.deepStrictEqual(yield* alarms, [])
    }))
)

it.effect("the commands of a part take no capacity in the change feed", () =>
  seeded(Effect.gen(function*() {
    const { leader: { counter, words } } = yield* MixedCluster.make({ ids: ["n1"] })
    yield* run(counter.Add({ amount: 1 }))
    const burst = Effect.forEach(Array(600).fill("skip"), words.propose, { concurrency: "unbounded" })
    yield* run(Effect.replicateEffect(burst, 10))
    yield* run(Effect.all([words.propose("a"), counter.Add({ amount: 2 }), words.propose("b")], { concurrency: 3 }))
    const changes = Stream.runCollect(Stream.take(Replicated.changes(Counter), 2))
    const seen = yield* run(Effect.provideService(changes, Counter, counter))
    assert.deepStrictEqual(seen.map((change) => change._tag === "Applied" && change.reply), [1, 3])
  })))

it.effect("the files of a part count in the node's disk usage, and can raise alarms", () =>
  seeded(Effect.gen(function*() {
    const node = MixedCluster.mixed({
      files: {
        paths: ["/data/words"],
        size: () => 1e12,
        watch: ({ raise }) => Effect.andThen(raise("room", "/data/words", "it is almost full"), Effect.never)
      }
    })
    const { alarms, leader } = yield* MixedCluster.make({ ids: ["n1"], node })
    assert.isAtLeast((yield* leader.raft.status).dataBytes ?? 0, 1e12)
    assert.deepStrictEqual(yield* alarms, ["n1: it is almost full"])
  })))

it.effect("a graceful shutdown waits for the callers of a part, but not for the rest of its backlog", () =>
  seeded(Effect.gen(function*() {
    const { followers: [follower], leader, stop } = yield* MixedCluster.make({ config: { shutdownTimeout: 5000 } })
    yield* run(follower!.words.propose("a"))
    const command = yield* fork(follower!.words.propose("slow 1000"))
    yield* TestClock.adjust(100)
    const query = yield* fork(follower!.words.read(undefined))
    yield* TestClock.adjust(100)
    yield* fork(leader.words.propose("slow 2000"))
    yield* TestClock.adjust(100)
    yield* stop(follower!.id)
    assert.deepStrictEqual(yield* Fiber.awaitAll([command, query]), [Exit.succeed(2), Exit.succeed(["a", "slow 1000"])])
    assert.lengthOf(follower!.disk.content.items, 2)
  })))

it.effect("a queued query whose caller has given up is not run", () =>
  seeded(Effect.gen(function*() {
    const { leader: { disk, words } } = yield* MixedCluster.make({ ids: ["n1"], config: { requestTimeout: 500 } })
    yield* errorOf(words.propose("slow 3000"))
    assert.deepInclude(yield* errorOf(words.read(undefined)), { kind: "Lagging" })
    yield* run(Effect.timeoutOption(words.read(undefined), 100))
    yield* TestClock.adjust(3000)
    assert.deepStrictEqual([yield* run(words.read(undefined)), disk.reads], [["slow 3000"], 1])
  })))
