/** Tests a remote client with many streams, which must not delay each other. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema, Stream } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: {
    Total: Replicated.query({ payload: { label: Schema.String }, success: Schema.Int }),
    Large: Replicated.query({ success: Schema.String })
  }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total) => [total + 1, undefined],
    Total: (total) => total,
    Large: (total) => String(total).padEnd(600_000)
  })
}

/** A service that no member runs. */
class Absent extends Replicated.Service<Absent>()("test/Absent", { state: Schema.Int, commands: {}, queries: {} }) {}

const layer = (options: Raft.Options) => Replicated.node([Counter.layer, Locks.layer], options)
const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

type Cluster = TestCluster.ScenarioCluster<Counter | Locks.Locks>

const withClient = <E>(test: (cluster: Cluster) => Effect.Effect<void, E, Absent | Counter | Locks.Locks>, nodes = 3) =>
  TestCluster.scenario(layer, (cluster) =>
    Counter.use(({ Total }) => Total({ label: "" })).pipe(
      Effect.andThen(cluster.network.change({ delay: [50, 50] })),
      Effect.andThen(test(cluster)),
      Effect.provide(Replicated.client([Counter, Absent, Locks.Locks], { members: members.slice(0, nodes) })),
      Effect.provideService(Transport, { join: cluster.network.join })
    ), { nodes }).pipe(Effect.provide(Logger.layer([])))

/** Starts the watches, and returns the array of their latest results. */
const startWatches = Effect.fnUntraced(function*(count: number, padding = 0) {
  const totals = Array.from({ length: count }, () => -1)
  for (const index of totals.keys()) {
    const watch = Replicated.watch(Counter, "Total", { label: String(index).padEnd(padding) })
    yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => totals[index] = total)))
  }
  yield* Effect.sleep("5 seconds")
  return totals
})

it.effect.each([[1500, 0], [100, 20_000]])(
  "%i watches with a payload of %i bytes report each write within a few round trips",
  ([count, padding]) =>
    withClient(Effect.fnUntraced(function*() {
      const totals = yield* startWatches(count!, padding)
      for (const expected of [1, 2, 3]) {
        yield* Counter.use(({ Add }) => Add())
        yield* Effect.sleep(400)
        assert.deepStrictEqual(new Set(totals), new Set([expected]))
      }
    }))
)

it.effect("all watches fail over if their member crashes", () =>
  withClient(Effect.fnUntraced(function*(cluster) {
    const totals = yield* startWatches(1000)
    yield* cluster.leader.kill
    yield* Effect.sleep("8 seconds")
    yield* Counter.use(({ Add }) => Add())
    yield* Effect.sleep("2 seconds")
    assert.deepStrictEqual(new Set(totals), new Set([1]))
  })))

it.effect("a lock waiter keeps its turn beside thousands of watches", () =>
  withClient(Effect.fnUntraced(function*(cluster) {
    yield* startWatches(4000)
    const contend = cluster.leader.run(Effect.forever(Locks.withLock("lock", () => Effect.sleep(500))))
    yield* Effect.forkChild(Effect.all([contend, contend], { concurrency: 2 }))
    for (let turn = 0; turn < 3; turn++) {
      yield* Effect.sleep(777)
      yield* Effect.timeout(Locks.withLock("lock", () => Effect.void), "3 seconds")
    }
  })))

it.effect.each<[string, Stream.Stream<unknown, unknown, Counter>]>([
  ["change stream", Replicated.changes(Counter)],
  ["stale watch", Replicated.watch(Counter, "Total", { label: "busy" }, { consistency: "stale" })]
])(
  "a busy %s starves no linearizable watch or lock waiter",
  ([, busy]) =>
    withClient(Effect.fnUntraced(function*(cluster) {
      const add = Counter.use(({ Add }) => Add())
      yield* Effect.forkChild(Stream.runDrain(busy))
      yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.forkChild(cluster.leader.run(add)), 30)))
      yield* Effect.forkChild(cluster.leader.run(Locks.withLock("lock", () => Effect.sleep("6 seconds"))))
      const totals = yield* startWatches(1)
      assert.isAbove(totals[0]!, 140)
      yield* Effect.timeout(Locks.withLock("lock", () => Effect.void), "3 seconds")
    }))
)

it.effect("watches with large payloads leave room for other requests on their member", () =>
  withClient(
    Effect.fnUntraced(function*(cluster) {
      const totals: Array<number> = []
      yield* cluster.network.change({ delay: [1, 1] })
      for (let index = 0; index < 200; index++) {
        const watch = Replicated.watch(Counter, "Total", { label: String(index).padEnd(100_000) })
        yield* Effect.forkChild(Stream.runForEach(watch, (total) => Effect.sync(() => totals[index] = total)))
        yield* Effect.sleep(10)
      }
      yield* Effect.sleep("2 seconds")
      yield* Effect.timeout(Counter.use(({ Total }) => Total({ label: "".padEnd(500_000) })), 20)
      assert.strictEqual(totals.filter((total) => total === 0).length, 200)
    }),
    1
  ))

it.effect("a change stream that every member rejects delays no watch", () =>
  withClient(Effect.fnUntraced(function*(cluster) {
    const totals = yield* startWatches(1)
    yield* Effect.forkChild(Stream.runDrain(Replicated.changes(Absent)))
    for (const expected of [1, 2, 3, 4]) {
      yield* Effect.sleep(61_300)
      yield* cluster.leader.run(Counter.use(({ Add }) => Add()))
      yield* Effect.sleep(500)
      assert.deepStrictEqual(totals, [expected])
    }
  })))

it.effect("a watch resumes within seconds after a long outage", () =>
  withClient(
    Effect.fnUntraced(function*(cluster) {
      const totals = yield* startWatches(1)
      for (const expected of [1, 2, 3]) {
        yield* cluster.node("n1").kill
        yield* Effect.delay(cluster.start("n1"), "2 minutes")
        yield* cluster.leader.run(Counter.use(({ Add }) => Add()))
        yield* Effect.sleep("4 seconds")
        assert.deepStrictEqual(totals, [expected])
      }
    }),
    1
  ))

it.effect("a small result does not wait behind large ones", () =>
  withClient(Effect.fnUntraced(function*(cluster) {
    for (let watch = 0; watch < 20; watch++) {
      yield* Effect.forkChild(Stream.runDrain(Replicated.watch(Counter, "Large")))
    }
    yield* Effect.sleep("6 seconds")
    const totals = yield* startWatches(1)
    yield* cluster.leader.run(Counter.use(({ Add }) => Add()))
    yield* Effect.sleep(400)
    assert.deepStrictEqual(totals, [1])
  })))

it.effect("a poll leaves a silent member once a command has failed there", () =>
  withClient(Effect.fnUntraced(function*(cluster) {
    const totals = yield* startWatches(1)
    const { id } = yield* cluster.leader.run(Raft.Raft.use(({ status }) => status))
    yield* Effect.sleep(5500)
    // A long delay makes split votes likely, and the command would time out before an election succeeds.
    yield* cluster.network.change({ delay: [1, 1] })
    yield* cluster.node(id).pause
    yield* Effect.delay(Counter.use(({ Add }) => Add()), "4 seconds")
    yield* Effect.sleep(1000)
    assert.deepStrictEqual(totals, [1])
  })))
