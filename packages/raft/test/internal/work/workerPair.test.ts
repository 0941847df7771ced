/** A worker takes its next job while it records a success, and starts it only afterwards. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Layer, Logger, Scope } from "effect"
import { QueueWorker } from "effect-raft"
import * as WorkerGroup from "effect-raft/shared/WorkerGroup"
import type { Take } from "../../../src/internal/work/queueSupervisor.ts"
import * as QueueTake from "../../../src/internal/work/queueTake.ts"

const virtualTime = Effect.provide([RunningClock.layer, Logger.layer([])])

/** A worker for these jobs, each of which runs for 100 ms and takes a second to settle. */
const workerOf = (...ids: Array<string>) => {
  const events: Array<string> = []
  const record = (event: string) => Effect.sync(() => events.push(event))
  const claimOf = (id: string): QueueTake.Claim => ({
    id,
    attempts: 1,
    text: "1",
    lease: () => 60_000,
    renewInterval: 300,
    renew: Effect.succeed(id !== "lost"),
    settle: ({ _tag }) => Effect.delay(record(`${id} ${_tag}`), 1000)
  })
  const next = QueueTake.make<never>({
    claim: (_, restore) => ids.length > 0 ? Effect.succeed(claimOf(ids.shift()!)) : restore(Effect.never),
    isUndecodable: () => false
  })({ name: "jobs", maxAttempts: 9, retryDelay: () => Effect.succeed(Duration.zero) })
  const take: Take<unknown, never, never> = (handle) =>
    Effect.scopedWith((scope) => Effect.flatMap(Scope.provide(next, scope), (job) => handle(job.element, job)))
  const start = Layer.build(QueueWorker.make({
    queue: Effect.succeed({ take }),
    execute: (_, { id }) =>
      Effect.andThen(record(id), Effect.delay(id === "bad" ? Effect.fail("no") : Effect.void, 100))
  }))
  return { events, record, start }
}

it.effect.each([
  {
    name: "runs one job at a time, also after a failure",
    ids: ["a", "bad", "b", "c"],
    stopAt: 9000,
    expected: ["a", "a Completed", "bad", "bad Retried", "b", "b Completed", "c", "c Completed"]
  },
  {
    name: "skips a job whose lease is lost before its turn",
    ids: ["a", "lost", "b"],
    stopAt: 9000,
    expected: ["a", "a Completed", "b", "b Completed"]
  },
  {
    name: "takes no job after one that ends in a shutdown",
    ids: ["a", "b"],
    stopAt: 50,
    expected: ["a", "a Completed"]
  },
  {
    name: "releases the job that waits for its turn at a shutdown",
    ids: ["a", "b"],
    stopAt: 500,
    expected: ["a", "a Completed", "b Released"]
  }
])("a worker $name", ({ expected, ids, stopAt }) =>
  Effect.gen(function*() {
    const { events, start } = workerOf(...ids)
    yield* Effect.scoped(Effect.andThen(start, Effect.sleep(stopAt)))
    assert.deepStrictEqual(events, expected)
  }).pipe(virtualTime))

it.effect("a stopping runtime records a success before it releases its layers, and starts no waiting job", () =>
  Effect.gen(function*() {
    const [{ events, record, start }, group] = [workerOf("a", "b"), new WorkerGroup.WorkerGroup()]
    yield* Effect.scoped(Effect.andThen(
      Effect.provideService(start, WorkerGroup.Current, group),
      Effect.delay(group.stopBefore(record("release")), 500)
    ))
    assert.deepStrictEqual(events, ["a", "a Completed", "release", "b Released"])
  }).pipe(virtualTime))
