import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Snapshot from "../../../src/internal/backup/snapshot.ts"
import * as FakeNode from "../../FakeNode.ts"
import * as RunningCluster from "../../RunningCluster.ts"

describe("effect-raft snapshot", () => {
  it.effect("waits until the node has applied every acknowledged command", () =>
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
      assert.include(out, `Snapshot taken on ${follower} at entry ${commit}.`)
      yield* Fiber.join(writing)
    })))

  it.live("fails at once if the node has stopped applying entries", () =>
    Effect.gen(function*() {
      const cluster = FakeNode.clusterOf((id) =>
        FakeNode.make(id, {
          status: Effect.succeed(FakeNode.statusOf(id, { applied: id === "n2" ? 5 : 7 })),
          explain: () => Effect.succeed({ blocked: "its state has diverged", reasons: [] } as never)
        })
      )
      const error = yield* Effect.flip(Effect.timeout(Snapshot.take(cluster, "n2"), "10 seconds"))
      assert.propertyVal(error, "sentence", "No snapshot was taken: its state has diverged")
    }))

  it.effect("times out if the node never catches up", () =>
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
      assert.strictEqual(sentence, "No snapshot was taken: n2 has not yet applied acknowledged entry 7")
    }))

  it.effect("fails if the node restarts and returns an older snapshot", () =>
    Effect.gen(function*() {
      const cluster = FakeNode.clusterOf((id) => FakeNode.make(id, { snapshot: Effect.succeed(5) }))
      const { code, sentence } = yield* Effect.flip(Snapshot.take(cluster, "n2"))
      assert.strictEqual(code, 1)
      assert.include(sentence, "lacks acknowledged entry 7")
    }))

  it.effect("ignores the commit index of a new leader until it has committed an entry", () =>
    Effect.gen(function*() {
      // The previous leader has acknowledged entry 7.
      let commit = 5
      const cluster = FakeNode.clusterOf((id) =>
        FakeNode.make(id, { status: Effect.sync(() => FakeNode.statusOf(id, { commit, last: commit + 3 })) })
      )
      const start = Effect.forkChild(Snapshot.confirmedCommitIndex(cluster), { startImmediately: true })
      const stalled = yield* start
      yield* TestClock.adjust("1 minute")
      assert.isUndefined(yield* Fiber.join(stalled))
      const fiber = yield* start
      yield* TestClock.adjust(1000)
      commit = 8
      yield* TestClock.adjust(1000)
      assert.strictEqual(yield* Fiber.join(fiber), 8)
    }))

  it.effect("ignores the commit index of a leader when a majority has a higher term", () =>
    Effect.gen(function*() {
      const clusterOf = (terms: Readonly<Record<string, number>>) =>
        FakeNode.clusterOf((id) =>
          FakeNode.make(id, { status: Effect.succeed(FakeNode.statusOf(id, { term: terms[id] ?? 0 })) })
        )
      const found = (terms: Readonly<Record<string, number>>) =>
        Effect.flatMap(
          Effect.forkChild(Snapshot.confirmedCommitIndex(clusterOf(terms)), { startImmediately: true }),
          (fiber) => Effect.andThen(TestClock.adjust(5000), Fiber.join(fiber))
        )

      assert.strictEqual(yield* found({ n1: 1, n2: 1, n3: 2 }), 7)
      assert.isUndefined(yield* found({ n1: 1, n2: 2, n3: 2 }))
    }))
})
