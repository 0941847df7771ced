/** During a full network partition the cluster has no leader. Callers and runners wait, and resume afterwards. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import * as TestRunners from "../../TestRunners.ts"

const Job = Entity.make("Job", [
  Rpc.make("Do", { payload: { id: Schema.String }, success: Schema.String, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

/** A job takes ten seconds. `started` records the IDs of the jobs that a runner has started. */
const jobs = (started: Array<string>) =>
  Job.toLayer({
    Do: ({ payload: { id } }) =>
      Effect.suspend(() => {
        started.push(id)
        return Effect.delay(Effect.succeed(`${id} is done`), "10 seconds")
      })
  })

/** Partitions all nodes from each other for `millis` milliseconds. */
const outage = Effect.fnUntraced(function*(millis: number) {
  const network = yield* MemoryNetwork.MemoryNetwork
  yield* Effect.forEach(TestRunners.members, ({ id }) => network.isolate(id))
  yield* Effect.sleep(millis)
  yield* network.heal
})

const inCluster = Effect.provide([MemoryNetwork.layer({ delay: [1, 1] }), RunningClock.layer])

describe("an outage shorter than the lock expiration", () => {
  for (const [when, start] of [["during", 3000], ["at the end of", 8000]] as const) {
    it.effect(`${when} a job does not make it run twice, and its caller receives the result`, () =>
      Effect.gen(function*() {
        const started: Array<string> = []
        const { follower, leader } = yield* TestRunners.three(() => jobs(started), 500)
        const ids = [...TestRunners.entitiesAt(leader).slice(0, 3), ...TestRunners.entitiesAt(follower).slice(0, 3)]
        const client = yield* Effect.provideContext(Job.client, follower)
        const callers = yield* Effect.forEach(ids, (id) => Effect.forkChild(client(id).Do({ id })))
        yield* Effect.sleep(start)
        yield* outage(6000)
        const results = yield* Effect.forEach(callers, (caller) => Fiber.join(caller))
        assert.deepStrictEqual(results, ids.map((id) => `${id} is done`))
        assert.deepStrictEqual([...started].sort(), [...ids].sort())
      }).pipe(Effect.scoped, inCluster))
  }

  it.effect("delays callers that send new work", () =>
    Effect.gen(function*() {
      const started: Array<string> = []
      const { follower } = yield* TestRunners.three(() => jobs(started), 500)
      const [id = assert.fail()] = TestRunners.entitiesAt(follower)
      const client = yield* Effect.provideContext(Job.client, follower)
      yield* Effect.forkChild(outage(8000))
      yield* Effect.sleep(1000)
      const start = yield* Clock.currentTimeMillis
      assert.strictEqual(yield* client(id).Do({ id }), `${id} is done`)
      assert.isAbove((yield* Clock.currentTimeMillis) - start, 17_000)
    }).pipe(Effect.scoped, inCluster))
})

it.effect("during a longer outage, concurrent requests fail after the lock expiration, and may have happened", () =>
  Effect.gen(function*() {
    const { leader } = yield* TestRunners.three(() => jobs([]), 500)
    const client = yield* Effect.provideContext(Job.client, leader)
    yield* Effect.forkChild(outage(60_000), { startImmediately: true })
    const start = yield* Clock.currentTimeMillis
    const send = (id: string) => Effect.flip(client(id).Do({ id }, { discard: true }))
    const errors = yield* Effect.forEach(["a", "b"], send, { concurrency: 2 })
    for (const error of errors) assert.nestedPropertyVal(error, "cause._tag", "Unknown")
    assert.isBelow((yield* Clock.currentTimeMillis) - start, 18_000)
  }).pipe(Effect.scoped, inCluster))
