import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Option, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import { ClusterSchema, Entity, EntityAddress, EntityId, MessageStorage, Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as Fixtures from "../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestRunners from "./TestRunners.ts"

const Job = Entity.make("Job", [
  Rpc.make("Do", { payload: { id: Schema.String }, success: Schema.String, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

/** The runner `id` does jobs. The first job of all waits until `release` is open. */
const jobs = (id: string, begun: Array<string>, release: Latch.Latch) =>
  Job.toLayer({
    Do: Effect.fnUntraced(function*() {
      begun.push(id)
      if (begun.length === 1) yield* Effect.uninterruptible(release.await)
      return `done by ${id}`
    })
  })

describe("a leader that is cut off under its own runner", () => {
  it.effect("loses its work to another runner, and its own late reply is refused", () =>
    Effect.gen(function*() {
      const network = yield* MemoryNetwork.MemoryNetwork
      const begun: Array<string> = []
      const release = Latch.makeUnsafe()
      const { follower, leader, leaderId } = yield* TestRunners.three((id) => jobs(id, begun, release), 500)
      const [entity = assert.fail()] = TestRunners.entitiesAt(leader)

      const job = yield* Effect.provideContext(Job.client, follower)
      const caller = yield* Effect.forkChild(job(entity).Do({ id: "1" }))
      yield* Effect.sleep("5 seconds")
      assert.deepStrictEqual(begun, [leaderId])
      yield* network.isolate(leaderId)
      const answer = yield* Fiber.join(caller)
      assert.notStrictEqual(answer, `done by ${leaderId}`)
      assert.lengthOf(begun, 2)

      const letters = yield* Fixtures.make
      const messages = Context.get(leader, MessageStorage.MessageStorage)
      const address = EntityAddress.make({
        entityType: Job.type,
        entityId: EntityId.make(entity),
        shardId: Context.get(leader, Sharding.Sharding).getShardId(EntityId.make(entity), "default")
      })
      const request = yield* Context.get(follower, MessageStorage.MessageStorage)
        .requestIdForPrimaryKey({ address, tag: "Do", id: "1" })
      const late = yield* Effect.forkChild(Effect.flip(messages.saveReply(letters.exit(Option.getOrThrow(request), 1))))
      yield* Effect.sleep("1 second")
      yield* network.heal
      assert.include(String((yield* Fiber.join(late)).cause), "has the lock of the shard")
      yield* release.open
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))
})
