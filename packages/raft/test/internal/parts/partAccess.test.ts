/** Tests the types and the ownership of the commands that local callers pass to a node with parts. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Fiber } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as OddCommands from "../../fixtures/OddCommands.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { counter, errorOf, mixed, run } = MixedCluster

describe.each([
  { path: "a part's propose", isUnprefixed: false, isRaft: false },
  { path: "an unprefixed part's propose", isUnprefixed: true, isRaft: false },
  { path: "raft.propose", isUnprefixed: true, isRaft: true }
])("$path", ({ isRaft, isUnprefixed }) => {
  it.effect("accepts any kind of bytes, and dies for other values, on the leader and on a follower", () =>
    seeded(Effect.gen(function*() {
      const { followers, leader } = yield* MixedCluster.make({ node: mixed({ isUnprefixed }) })
      for (const { disk, raft } of [leader, followers[0]!]) {
        const { propose } = isRaft ? raft : disk.access!
        for (const [value, problem] of [...OddCommands.rejected, ...OddCommands.wideViews]) {
          const cause = yield* errorOf(Effect.sandbox(propose(value)))
          assert.isTrue(Cause.hasDies(cause))
          assert.strictEqual(String(Cause.squash(cause)), OddCommands.errorOf(problem))
        }
        yield* run(Effect.forEach(OddCommands.accepted, propose))
      }
      assert.deepStrictEqual(leader.disk.content.items, Array(2 * OddCommands.accepted.length).fill("ok"))
    })))
})

it.effect.each([false, true])(
  "a caller may reuse its buffer while its command waits for all members to run the part (unprefixed: %s)",
  (isUnprefixed) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* MixedCluster.make({ node: (_, options) => Replicated.node([counter()], options) })
      yield* run(cluster.leader.counter.Add({ amount: 1 }))
      const node = mixed({ isUnprefixed })
      yield* cluster.restart(cluster.leader.id, node)
      const { disk } = cluster.get(cluster.leader.id)
      const buffer = new Uint8Array(Buffer.from("#a"))
      const command = disk.access!.propose(buffer)
      const start = Effect.forkChild(command, { startImmediately: true })
      const first = yield* start
      buffer.set(Buffer.from("#b"))
      const second = yield* start
      OddCommands.transfer(buffer)
      for (const { id } of cluster.followers) yield* cluster.restart(id, node)
      yield* run(Fiber.joinAll([first, second]))
      assert.deepStrictEqual(disk.content.items.toSorted(), ["a", "b"])
    }))
)
