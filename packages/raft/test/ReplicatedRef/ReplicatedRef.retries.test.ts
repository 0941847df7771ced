/** Tests how often the function of a `ReplicatedRef` update runs, and what its errors say. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Random, Schema } from "effect"
import { RaftError, ReplicatedRef } from "effect-raft"

class Visits extends ReplicatedRef.Service<Visits>()("app/Visits", { schema: Schema.Int, initial: 0 }) {}

const config = { electionTimeout: 500, heartbeatInterval: 75 }

it.effect.each([false, true])(
  "each function runs at most twice (a process with waiters crashes: %s)",
  (crashes) =>
    TestCluster.scenario(Visits.layer, (cluster) =>
      Effect.gen(function*() {
        const update = Effect.fnUntraced(function*(id: string, takes: number) {
          let runs = 0
          const compute = (count: number) => Effect.as(Effect.sleep(takes), count + (++runs, 1))
          yield* cluster.node(id).run(Visits.use(ReplicatedRef.updateEffect(compute)))
          return runs
        })
        yield* Effect.sleep(2000)
        if (crashes) {
          yield* Effect.forkScoped(Effect.replicateEffect(update("n3", 500), 40, { concurrency: "unbounded" }))
          yield* Effect.delay(cluster.node("n3").kill, 1200)
        }
        const caller = Effect.fnUntraced(function*(i: number) {
          yield* Effect.sleep(yield* Random.nextIntBetween(0, 100))
          return yield* update(i % 2 === 0 ? "n1" : "n2", yield* Random.nextIntBetween(1, 150))
        })
        const callers = Effect.forEach(Array.from({ length: 20 }, (_, i) => i), caller, { concurrency: "unbounded" })
        assert.isAtMost(Math.max(...yield* Effect.timeout(callers, "11 seconds")), 2)
        yield* cluster.start("n3")
      }), { config, members: { n1: { priority: 2 } } })
)

it.effect("an update whose read times out says only that the value was not changed", () =>
  TestCluster.scenario(Visits.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const silent = { ...yield* Visits, Read: () => Effect.fail(new RaftError.Unknown({ position: undefined })) }
      const error = yield* Effect.flip(ReplicatedRef.update(silent, (count: number) => count + 1))
      assert.strictEqual(error._tag === "Busy" && error.kind, "Unavailable")
      assert.notInclude(error.message, "may have happened")
    })), { config }))

it.effect("a caller that read the value before the queue formed cannot write ahead of the first waiter", () =>
  TestCluster.scenario(Visits.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const visits = yield* Visits
      const update = Effect.fnUntraced(function*(after: number, takes: number) {
        let runs = 0
        yield* Effect.sleep(after)
        yield* ReplicatedRef.updateEffect(visits, (count) => Effect.as(Effect.sleep(takes), count + (++runs, 1)))
        return runs
      })
      const runs = yield* Effect.all([update(0, 1000), update(100, 100), update(500, 1000)], { concurrency: 3 })
      assert.deepStrictEqual([runs, yield* ReplicatedRef.get(visits)], [[2, 1, 2], 3])
    })), { config }))
