/** Counts network round trips: each message takes one millisecond, and nothing else takes time. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import { ClusterSchema, Entity, EntityAddress, EntityId, EntityType, MessageStorage, Sharding } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as Fixtures from "../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestRunners from "../../TestRunners.ts"
import * as TestStores from "../../TestStores.ts"

describe("a remote client", () => {
  it.effect("sends no query before it stores new work", () =>
    Effect.gen(function*() {
      yield* TestStores.three
      const messages = Context.get(yield* TestStores.remoteClient, MessageStorage.MessageStorage)
      const fixtures = yield* Fixtures.make
      const send = (key: string) => messages.saveRequest(fixtures.keyed(Fixtures.address("User", "ann"), key))
      yield* send("first")
      yield* Effect.sleep("1 second")
      const start = yield* Clock.currentTimeMillis
      yield* send("second")
      // Client to leader, leader to follower, and back.
      assert.strictEqual((yield* Clock.currentTimeMillis) - start, 4)
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer({ delay: [1, 1] }), RunningClock.layer])))
})

const Job = Entity.make("Job", [
  Rpc.make("Do", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

/** Jobs that record their completion time. */
const jobs = (done: Map<string, number>) =>
  Job.toLayer({ Do: ({ payload }) => Effect.map(Clock.currentTimeMillis, (now) => void done.set(payload.id, now)) })

const delayed = Effect.provide([MemoryNetwork.layer({ delay: [1, 1] }), RunningClock.layer])

describe("a runner on a follower", () => {
  it.effect("reads a request from its local node without querying the leader", () =>
    Effect.gen(function*() {
      const { follower } = yield* TestRunners.three(() => jobs(new Map()), 60_000)
      const [entity = assert.fail()] = TestRunners.entitiesAt(follower)
      const job = (yield* Effect.provideContext(Job.client, follower))(entity)
      const start = yield* Clock.currentTimeMillis
      yield* Effect.provideContext(job.Do({ id: "first" }), follower)
      // Storing the request takes four sequential messages, and so does storing the reply.
      assert.strictEqual((yield* Clock.currentTimeMillis) - start, 8)
    }).pipe(Effect.scoped, delayed))

  it.effect("then finds requests that others stored just before, without being notified", () =>
    Effect.gen(function*() {
      const done = new Map<string, number>()
      const { follower, leader } = yield* TestRunners.three(() => jobs(done), 60_000)
      const [entity = assert.fail(), other = assert.fail()] = TestRunners.entitiesAt(follower)
      const own = (yield* Effect.provideContext(Job.client, follower))(entity)
      const foreign = (yield* Effect.provideContext(Job.client, leader))(other)
      const start = yield* Clock.currentTimeMillis
      // The leader stores the second request while the response for the first is in flight to the follower.
      yield* Effect.all([
        Effect.provideContext(own.Do({ id: "first" }), follower),
        Effect.delay(foreign.Do({ id: "second" }, { discard: true }), 2)
      ], { concurrency: 2 })
      yield* Effect.sleep("1 second")
      assert.strictEqual((done.get("first") ?? 0) - start, 4)
      assert.isBelow((done.get("second") ?? Infinity) - start, 20)
    }).pipe(Effect.scoped, delayed))

  it.effect("queries its local node for workflow messages, and the leader for workflow runs", () =>
    Effect.gen(function*() {
      const { follower } = yield* TestRunners.three(() => jobs(new Map()), 60_000)
      const [entity = assert.fail()] = TestRunners.entitiesAt(follower)
      const messages = Context.get(follower, MessageStorage.MessageStorage)
      const address = EntityAddress.make({
        entityType: EntityType.make("Workflow/Order"),
        entityId: EntityId.make(entity),
        shardId: Context.get(follower, Sharding.Sharding).getShardId(EntityId.make(entity), "default")
      })
      // The leader holds a lease only after a recent lease read.
      yield* messages.requestIdForPrimaryKey({ address, tag: "run", id: "" })
      const start = yield* Clock.currentTimeMillis
      yield* messages.requestIdForPrimaryKey({ address, tag: "deferred", id: "interrupt" })
      yield* messages.requestsForAddress({ address, tag: "parent" })
      assert.strictEqual((yield* Clock.currentTimeMillis) - start, 0)
      yield* messages.requestIdForPrimaryKey({ address, tag: "run", id: "" })
      assert.strictEqual((yield* Clock.currentTimeMillis) - start, 2)
    }).pipe(Effect.scoped, delayed))
})
