/** The comparison of all rows that a checked write of an older release has left for later. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { verifyWhenEqual } from "../../../../../src/internal/member/legacy/format4/mixedVersions.ts"
import { attribute } from "../../../../../src/internal/member/versions/sqliteVersions.ts"
import { version } from "../../../../../src/internal/sqlite/versions/runtime.ts"

it.effect.each(
  [
    ["the leader compares once the versions are equal", "n1", version, true, 1],
    ["a follower does not compare", "n2", version, true, 0],
    ["the leader does not compare while the versions differ", "n1", "3.0.0", true, 0],
    ["the leader does not compare without a checked write", "n1", version, false, 0]
  ] as const
)("%s", ([, leader, other, isUnverified, expected]) =>
  Effect.gen(function*() {
    let scans = 0
    const raft = {
      status: Effect.succeed({ id: "n1", leader, members: [{ id: "n1" }, { id: "n2" }] }),
      peers: Effect.succeed([{ id: "n2", attributes: { [attribute]: other } }])
    }
    const call = () => Effect.succeed(isUnverified && scans === 0)
    yield* Effect.forkChild(verifyWhenEqual(raft as never, call as never, Effect.sync(() => void scans++), () => true))
    yield* TestClock.adjust("5 minutes")
    assert.strictEqual(scans, expected)
  }))
