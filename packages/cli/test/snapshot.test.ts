import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Snapshot from "../src/internal/backup/snapshot.ts"
import * as FakeNode from "./FakeNode.ts"
import * as RunningCluster from "./RunningCluster.ts"

describe("effect-raft snapshot", () => {
  it.effect("waits until the node has everything that was acknowledged", () =>
    RunningCluster.seeded(Effect.gen(function*() {
      const { awaitLeader, effectRaft, get, network } = yield* RunningCluster.make()
      const { id: leader, raft } = yield* awaitLeader
      const follower = leader === "n1" ? "n2" : "n1"
      yield* network.cut(leader, follower)
      const writing = yield* Effect.forkChild(Effect.exit(raft.propose("late")), { startImmediately: true })
      yield* TestClock.adjust(100)
      const { commit } = yield* raft.status
      assert.isBelow((yield* get(follower).raft.status).applied, commit)

      const waiting = yield* Effect.forkChild(effectRaft("snapshot", follower), { startImmediately: true })
      yield* TestClock.adjust(2000)
      assert.isUndefined(waiting.pollUnsafe())
      yield* network.heal

      const { code, err, out } = yield* Fiber.join(waiting)
      assert.strictEqual(code, 0, err)
      assert.include(out, `${follower} has a snapshot up to entry ${commit}.`)
      yield* Fiber.join(writing)
    })))

  it.effect("gives up a node that never gets what was acknowledged", () =>
    Effect.gen(function*() {
      const cluster = FakeNode.clusterOf((id) =>
        FakeNode.make(id, { status: Effect.succeed(FakeNode.statusOf(id, { applied: id === "n2" ? 5 : 7 })) })
      )
      const taking = yield* Effect.forkChild(Effect.flip(Snapshot.take(cluster, "n2")), { startImmediately: true })
      yield* TestClock.adjust("4 minutes")
      assert.isUndefined(taking.pollUnsafe())
      yield* TestClock.adjust("2 minutes")

      const { code, sentence } = yield* Fiber.join(taking)
      assert.strictEqual(code, 1)
      assert.strictEqual(sentence, "No snapshot was taken: n2 does not have entry 7 yet, which was acknowledged")
    }))

  it.effect("does not trust a leader whose successor may have acknowledged more", () =>
    Effect.gen(function*() {
      const clusterOf = (terms: Readonly<Record<string, number>>) =>
        FakeNode.clusterOf((id) =>
          FakeNode.make(id, { status: Effect.succeed(FakeNode.statusOf(id, { term: terms[id] ?? 0 })) })
        )
      const found = (terms: Readonly<Record<string, number>>) =>
        Effect.flatMap(
          Effect.forkChild(Snapshot.acknowledged(clusterOf(terms)), { startImmediately: true }),
          (fiber) => Effect.andThen(TestClock.adjust(5000), Fiber.join(fiber))
        )

      assert.strictEqual(yield* found({ n1: 1, n2: 1, n3: 2 }), 7)
      assert.isUndefined(yield* found({ n1: 1, n2: 2, n3: 2 }))
    }))
})
