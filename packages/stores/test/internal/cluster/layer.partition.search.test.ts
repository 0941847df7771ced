import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Latch, Option, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import { ClusterSchema, Entity, EntityAddress, EntityId, MessageStorage, Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as Fixtures from "../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestRunners from "../../TestRunners.ts"

const Job = Entity.make("Job", [
  Rpc.make("Do", { payload: { id: Schema.String }, success: Schema.String, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

/** The job handlers of runner `id`. The very first job waits until `release` opens. */
const jobs = (id: string, started: Array<string>, release: Latch.Latch) =>
  Job.toLayer({
    Do: Effect.fnUntraced(function*() {
      started.push(id)
      if (started.length === 1) yield* Effect.uninterruptible(release.await)
      return `done by ${id}`
    })
  })

describe("a partitioned leader that hosts a runner", () => {
  it.effect("loses its work to another runner, and its late reply is rejected", () =>
    Effect.gen(function*() {
      const network = yield* MemoryNetwork.MemoryNetwork
      const started: Array<string> = []
      const release = Latch.makeUnsafe()
      const { follower, leader, leaderId } = yield* TestRunners.three((id) => jobs(id, started, release), 500)
      const [entity = assert.fail()] = TestRunners.entitiesAt(leader)

      const job = yield* Effect.provideContext(Job.client, follower)
      const caller = yield* Effect.forkChild(job(entity).Do({ id: "1" }))
      yield* Effect.sleep("5 seconds")
      assert.deepStrictEqual(started, [leaderId])
      yield* network.isolate(leaderId)
      const result = yield* Fiber.join(caller)
      assert.notStrictEqual(result, `done by ${leaderId}`)
      assert.lengthOf(started, 2)

      const fixtures = yield* Fixtures.make
      const messages = Context.get(leader, MessageStorage.MessageStorage)
      const address = EntityAddress.make({
        entityType: Job.type,
        entityId: EntityId.make(entity),
        shardId: Context.get(leader, Sharding.Sharding).getShardId(EntityId.make(entity), "default")
      })
      const request = yield* Context.get(follower, MessageStorage.MessageStorage)
        .requestIdForPrimaryKey({ address, tag: "Do", id: "1" })
      const late = yield* Effect.forkChild(
        Effect.flip(messages.saveReply(fixtures.exit(Option.getOrThrow(request), 1)))
      )
      yield* Effect.sleep("1 second")
      yield* network.heal
      assert.include(String((yield* Fiber.join(late)).cause), "holds the shard lock")
      yield* release.open
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))
})
