/** Tests that wait queues keep the rules of 0f91b06 until all members are upgraded. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import { Locks, Raft } from "effect-raft"
import { importModule } from "../released/Release.ts"

const older = await importModule<typeof Locks>("0f91b06", "effect-raft/dist/Locks.js")

it.effect("dead waiters expire identically on members of both versions, and faster after the upgrade", () => {
  let isUpgraded = false
  const layer = (options: Raft.Options) => (options.id === "n2" && !isUpgraded ? older : Locks).layer(options)
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      /** Kills a holder with 20 waiters, and returns how long the next caller waits. */
      const failover = Effect.gen(function*() {
        const callers = Effect.replicateEffect(Locks.withLock(Effect.never, "a"), 21, { concurrency: "unbounded" })
        yield* Effect.forkScoped(Effect.delay(cluster.node("n3").run(callers), 3000))
        yield* Effect.delay(cluster.node("n3").kill, 5000)
        yield* cluster.start("n3")
        const start = yield* Clock.currentTimeMillis
        const end = yield* cluster.node("n1").run(Locks.withLock(Clock.currentTimeMillis, "a"))
        yield* Effect.sleep(10_000)
        const statuses = yield* Effect.forEach(
          ["n1", "n2", "n3"],
          (id) => cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
        )
        assert.deepStrictEqual(statuses.flatMap(({ alarms = [] }) => alarms), [])
        assert.strictEqual(new Set(statuses.map(({ applied }) => applied)).size, 1)
        return end - start
      })
      assert.isAbove(yield* failover, 16_000)
      isUpgraded = true
      yield* cluster.node("n2").kill
      yield* cluster.start("n2")
      assert.isBelow(yield* failover, 14_500)
    }), { config: { electionTimeout: 500, heartbeatInterval: 75 }, members: { n1: { priority: 2 } } })
})

it.effect("a try-lock that finds the lock held leaves the queue, and does not block an older member", () =>
  TestCluster.scenario(
    (options: Raft.Options) => (options.id === "n2" ? older : Locks).layer(options),
    (cluster) =>
      Effect.gen(function*() {
        yield* Effect.sleep(3000)
        const attempt = Locks.withLockIfAvailable(Effect.void, "a")
        assert.isTrue(Option.isNone(yield* cluster.node("n1").run(Locks.withLock(attempt, "a"))))
        assert.isTrue(Option.isSome(yield* cluster.node("n3").run(attempt)))
        yield* cluster.node("n2").run(older.withLock("a", () => Effect.void))
      }),
    { config: { electionTimeout: 500, heartbeatInterval: 75 } }
  ))
