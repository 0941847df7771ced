/** Sweeps latency and handler duration against the lease of a queue element or shard. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer } from "effect"
import { RaftError } from "effect-raft"
import { RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import { sampleOf } from "../../../../test/fixtures/completeRun.ts"
import * as ClusterLayer from "../../src/internal/cluster/layer.ts"
import { Mailboxes } from "../../src/internal/cluster/service/mailboxesService.ts"
import { Queues } from "../../src/internal/queue/queuesService.ts"
import { Workers } from "../../src/internal/queue/workers.ts"
import * as TestStores from "../TestStores.ts"

const requestTimeout = 5000

/** Delays the response to a request. */
const delayed = <A, E>(request: Effect.Effect<A, E>, millis: number) =>
  Effect.timeoutOrElse(Effect.tap(request, Effect.sleep(millis)), {
    duration: requestTimeout,
    orElse: () => Effect.fail(new RaftError.Unknown({ position: undefined }))
  })

const cases = [1000, 8000].flatMap((lease) =>
  [0, 450, 600, 950, 2500, 4500, 6000].flatMap((latency) =>
    [10, 3 * lease].flatMap((duration) =>
      (latency < requestTimeout ? [0, 1] : [1]).map((rivals) => [lease, latency, duration, rivals] as const)
    )
  )
)

it.effect.each(sampleOf(cases, 3))(
  "an element runs once with lease %i, latency %i, handler duration %i and %i fast workers",
  ([lease, latency, duration, rivals]) =>
    Effect.gen(function*() {
      const queues = Context.get(yield* TestStores.singleNodeWithServices, Queues)
      const distant: typeof queues = {
        ...queues,
        Next: (request) => delayed(queues.Next(request), latency),
        Renew: (request) => delayed(queues.Renew(request), latency)
      }
      let runs = 0
      const work = (client: typeof queues) =>
        new Workers(client, lease).take({ name: "q", maxAttempts: 5, retryDelay: () => Effect.die("unused") }).pipe(
          Effect.flatMap(() => (runs++, Effect.sleep(duration))),
          Effect.scoped,
          Effect.forever,
          Effect.forkScoped
        )
      yield* queues.Add({ queue: "q", id: "only", text: "1", delay: 0 })
      yield* work(distant)
      if (rivals > 0) yield* Effect.delay(work(queues), 100)
      yield* Effect.sleep(3 * requestTimeout + duration)
      assert.strictEqual(runs, 1)
    }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
)

it.effect.each([1500, 2500, 4500, 5500])(
  "a shard that is requested with latency %i passes to another runner if it is not renewed",
  (latency) =>
    Effect.gen(function*() {
      const mailboxes = Context.get(yield* TestStores.singleNodeWithServices, Mailboxes)
      const acquire = (host: string, client: typeof mailboxes) =>
        RunnerStorage.RunnerStorage.use((storage) =>
          storage.acquire(RunnerAddress.make(host, 1), [ShardId.make("default", 1)])
        ).pipe(Effect.provide(
          Layer.provide(ClusterLayer.layer({ lockExpiration: 6000 }, true), Layer.succeed(Mailboxes, client))
        ))
      yield* mailboxes.Runners()
      const slow = yield* Effect.forkChild(
        acquire("slow", { ...mailboxes, Acquire: (request) => delayed(mailboxes.Acquire(request), latency) })
      )
      assert.lengthOf(yield* Effect.delay(acquire("fast", mailboxes), 12_000), 1)
      assert.strictEqual(yield* Effect.isSuccess(Fiber.join(slow)), latency < 2000)
    }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
)

it.effect("an element whose grant is lost in an outage is delivered before its lease expires", () =>
  Effect.gen(function*() {
    const queues = Context.get(yield* TestStores.singleNodeWithServices, Queues)
    let isDown = true
    const flaky: typeof queues = {
      ...queues,
      Next: (request) => Effect.suspend(() => delayed(queues.Next(request), isDown ? 2 * requestTimeout : 0)),
      Leave: (request) => Effect.suspend(() => isDown ? delayed(Effect.never, 0) : queues.Leave(request))
    }
    yield* queues.Add({ queue: "q", id: "only", text: "1", delay: 0 })
    yield* Effect.forkScoped(Effect.delay(Effect.sync(() => isDown = false), 13_000))
    const take = new Workers(flaky, 600_000).take({ name: "q", maxAttempts: 1, retryDelay: () => Effect.die("unused") })
    assert.strictEqual((yield* Effect.timeout(take, 30_000)).attempts, 1)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))
