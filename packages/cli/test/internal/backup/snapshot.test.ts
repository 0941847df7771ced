import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Snapshot from "../../../src/internal/backup/snapshot.ts"
import * as FakeNode from "../../FakeNode.ts"

it.effect("the confirmed commit index covers the entries that a follower may have committed before the leader", () =>
  Effect.gen(function*() {
    let commit = 7
    const cluster = FakeNode.clusterOf((id) =>
      FakeNode.make(id, { status: Effect.sync(() => FakeNode.statusOf(id, { commit, last: 9 })) })
    )
    const confirming = yield* Effect.forkChild(Snapshot.confirmedCommitIndex(cluster))
    for (; commit < 9; commit++) yield* TestClock.adjust(200)
    yield* TestClock.adjust(200)

    assert.strictEqual(yield* Fiber.join(confirming), 9)
  }))
