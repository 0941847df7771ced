/** Tests that callers get `NotLeader` on a node that does not forward commands, such as a witness. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Logger, Schema, Stream } from "effect"
import { Locks, MemoryStorage, Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] })
}

const withWitness = { members: { n1: { isWitness: true } } }
const locksFirst = (options: Raft.Options) => Replicated.node([Locks.layer, Counter.layer], options)
const locksSecond = (options: Raft.Options) => Replicated.node([Counter.layer, Locks.layer], options)
const silent = Effect.provide(Logger.layer([]))
const add = Counter.use(({ Add }) => Add())

const calls: ReadonlyArray<readonly [string, Effect.Effect<unknown, { _tag: string }, Counter | Locks.Locks>]> = [
  ["a command", add],
  ["withLock", Locks.withLock("x", () => Effect.void)],
  ["a try-lock", Locks.withLockIfAvailable("x", () => Effect.void)],
  ["a try-lock with maxWait", Locks.withLockIfAvailable("x", () => Effect.void, { maxWait: "2 seconds" })],
  ["a try-lock with a long maxWait", Locks.withLockIfAvailable("x", () => Effect.void, { maxWait: "1 hour" })],
  ["a change stream", Stream.runDrain(Replicated.changes(Counter))]
]

it.effect.each(calls)(
  "%s fails with NotLeader on a witness",
  ([, call]) =>
    Effect.forEach(
      [locksFirst, locksSecond],
      (layer) =>
        TestCluster.scenario(layer, (cluster) =>
          Effect.gen(function*() {
            yield* Effect.delay(cluster.leader.run(add), "10 seconds")
            const error = yield* Effect.flip(Effect.timeout(cluster.node("n1").run(call), "1 minute"))
            assert.strictEqual(error._tag, "NotLeader")
          }), withWitness)
    ).pipe(silent)
)

it.effect.each([
  { isWitness: true, expected: "NotLeader" },
  { isWitness: false, expected: "Missed" }
])(
  "a change stream that starts before its node joins gets $expected if isWitness is $isWitness",
  ({ expected, isWitness }) =>
    TestCluster.scenario(Counter.layer, (cluster) =>
      Effect.gen(function*() {
        const n4 = yield* Counter.layer({ id: "n4" }).pipe(
          Layer.provide([MemoryStorage.layer, Layer.succeed(Transport, { join: cluster.network.join })]),
          Layer.build
        )
        const first = yield* Replicated.changes(Counter).pipe(
          Stream.take(1),
          Stream.runCollect,
          Effect.match({ onFailure: ({ _tag }) => _tag, onSuccess: ([change]) => change?._tag }),
          Effect.provideService(Counter, Context.get(n4, Counter)),
          Effect.forkChild
        )
        yield* Effect.delay(cluster.leader.run(add), "1 second")
        yield* cluster.leader.run(Raft.Raft.use((raft) => raft.addVoter({ id: "n4", address: "n4", isWitness })))
        assert.strictEqual(yield* Effect.timeout(Fiber.join(first), "1 minute"), expected)
      }).pipe(Effect.scoped)).pipe(silent)
)

it.effect("a try-lock with maxWait fails with NotLeader on a follower that does not forward", () =>
  TestCluster.scenario((options) => locksFirst({ ...options, forwards: false }), (cluster) =>
    Effect.gen(function*() {
      yield* Effect.delay(cluster.leader.run(add), "10 seconds")
      const tryLock = Locks.withLockIfAvailable("x", () => Effect.void, { maxWait: "2 seconds" })
      const results = yield* Effect.forEach(
        ["n1", "n2", "n3"],
        (id) =>
          Effect.match(cluster.node(id).run(tryLock), { onFailure: ({ _tag }) => _tag, onSuccess: ({ _tag }) => _tag })
      )
      assert.sameMembers(results, ["Some", "NotLeader", "NotLeader"])
    })).pipe(silent))

it.effect("a remote change stream that first contacts a witness misses no change", () =>
  TestCluster.scenario(locksSecond, (cluster) =>
    Effect.gen(function*() {
      yield* Effect.replicateEffect(cluster.leader.run(add), 3)
      yield* Effect.sleep("5 seconds")
      const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
      const changes = yield* Stream.runCollect(Stream.take(Replicated.changes(Counter), 3)).pipe(
        Effect.timeout("5 seconds"),
        Effect.provide(Replicated.client([Counter], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
      assert.deepStrictEqual(changes.map((change) => change._tag === "Applied" && change.reply), [1, 2, 3])
    }), withWitness).pipe(silent))

it.effect("a remote command that first contacts a witness does not wait there", () =>
  TestCluster.scenario(locksSecond, (cluster) =>
    Effect.gen(function*() {
      yield* Effect.delay(cluster.leader.run(add), "10 seconds")
      const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
      const total = yield* Effect.timeout(add, "500 millis").pipe(
        Effect.provide(Replicated.client([Counter], { members })),
        Effect.provideService(Transport, { join: cluster.network.join })
      )
      assert.strictEqual(total, 2)
    }), withWitness).pipe(silent))

it.effect.each(
  [
    ["withLock", Locks.withLock("x", () => Effect.void)],
    ["try-lock", Locks.withLockIfAvailable("x", () => Effect.void, { maxWait: "30 seconds" })]
  ] as const
)(
  "a queued %s fails if its node loses leadership and does not forward",
  ([, call]) =>
    TestCluster.scenario((options) => locksFirst({ ...options, forwards: false }), (cluster) =>
      Effect.gen(function*() {
        yield* Effect.delay(cluster.leader.run(add), "10 seconds")
        const { id } = yield* cluster.leader.run(Raft.Raft.use(({ status }) => status))
        const node = cluster.node(id)
        yield* Effect.forkChild(node.run(Locks.withLock("x", () => Effect.never)))
        const waiter = yield* Effect.forkChild(Effect.delay(node.run(Effect.asVoid(call)), "1 second"))
        yield* Effect.sleep("2 seconds")
        yield* node.run(Raft.Raft.use((raft) => raft.transfer(id === "n1" ? "n2" : "n1")))
        const error = yield* Effect.flip(Effect.timeout(Fiber.join(waiter), "2 minutes"))
        assert.strictEqual(error._tag, "NotLeader")
      })).pipe(silent)
)
