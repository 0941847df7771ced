import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Latch, Layer, ManagedRuntime, Schema } from "effect"
import { QueueWorker } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { afterEach, vi } from "vitest"

class Version extends Context.Service<Version, number>()("test/Version") {}

const version = Effect.service(Version)

const moduleOf = (name: string) => {
  const events: Array<string> = []
  const log = (event: string) => Effect.promise(async () => events.push(await Promise.resolve(event)))
  const evaluate = (edit: number) =>
    RaftNode.runtime(
      name,
      Layer.effect(Version, Effect.acquireRelease(Effect.as(log(`start ${edit}`), edit), () => log(`stop ${edit}`)))
    )
  return { evaluate, events }
}

afterEach(() => void vi.useRealTimers().unstubAllEnvs())

it("stops each runtime before the next starts, and finishes the calls of concurrent evaluations", async () => {
  const { evaluate, events } = moduleOf("concurrent")
  assert.deepStrictEqual(await Promise.all([1, 2, 3].map((edit) => evaluate(edit).runPromise(version))), [1, 2, 3])
  assert.deepStrictEqual(events, ["start 1", "stop 1", "start 2", "stop 2", "start 3"])
})

it("starts nothing until the first call, and forwards earlier handles to the latest runtime", async () => {
  const { evaluate, events } = moduleOf("handles")
  const first = evaluate(1)
  evaluate(2)
  assert.isTrue(ManagedRuntime.isManagedRuntime(first))
  assert.deepStrictEqual([await first.runPromise(version), first.runSync(version)], [2, 2])
  await first.dispose()
  assert.deepStrictEqual(events, ["start 2", "stop 2"])
})

it("interrupts a call that hangs, and starts the replacement without a call", async () => {
  vi.useFakeTimers()
  const { evaluate, events } = moduleOf("hanging")
  const call = evaluate(1).runPromiseExit(Effect.never)
  evaluate(2)
  await vi.advanceTimersByTimeAsync(4900)
  assert.deepStrictEqual(events, ["start 1"])
  await vi.advanceTimersByTimeAsync(200)
  assert.isTrue(Exit.hasInterrupts(await call))
  assert.deepStrictEqual(events, ["start 1", "stop 1", "start 2"])
})

it("waits for the old runtime if it is disposed during a replacement", async () => {
  const { evaluate, events } = moduleOf("disposed")
  const latch = Latch.makeUnsafe()
  evaluate(1).runPromise(latch.await)
  const disposed = evaluate(2).dispose()
  latch.openUnsafe()
  await disposed
  assert.deepStrictEqual(events, ["start 1", "stop 1"])
})

it("replaces a runtime that failed to start", async () => {
  const broken = RaftNode.runtime("failed", Layer.effect(Version, Effect.fail("a typo")))
  assert.deepStrictEqual(await broken.runPromise(version).catch(String), "a typo")
  assert.strictEqual(await moduleOf("failed").evaluate(2).runPromise(version), 2)
})

it.each([["development", 2], ["production", "in use"]])(
  "handles calls after a failed start in %s",
  async (mode, result) => {
    vi.stubEnv("NODE_ENV", mode)
    let starts = 0
    const start = Effect.suspend(() => ++starts === 1 ? Effect.fail("in use") : Effect.succeed(starts))
    const runtime = RaftNode.runtime(`retry in ${mode}`, Layer.effect(Version, start))
    const call = () => runtime.runPromise(version).catch(String)
    assert.strictEqual(await call(), "in use")
    assert.deepStrictEqual(await Promise.all([call(), call()]), [result, result])
  }
)

it("logs the failed start of a replacement for which no call waits", async () => {
  using log = vi.spyOn(console, "log").mockImplementation(() => {})
  await moduleOf("unattended").evaluate(1).context()
  RaftNode.runtime("unattended", Layer.effect(Version, Effect.fail("a typo")))
  await vi.waitFor(() => assert.include(log.mock.calls.join(), "a typo"))
})

it("reuses the first runtime in production, until it is disposed", async () => {
  vi.stubEnv("NODE_ENV", "production")
  const { evaluate } = moduleOf("production")
  const first = evaluate(1)
  assert.strictEqual(await evaluate(2).runPromise(version), 1)
  await first.dispose()
  assert.strictEqual(await evaluate(3).runPromise(version), 3)
})

it("interrupts pending calls immediately if no job runs, before it releases the layer", async () => {
  vi.useFakeTimers()
  const { evaluate, events } = moduleOf("pending")
  const runtime = evaluate(1)
  await runtime.context()
  runtime.runPromiseExit(Effect.ensuring(Effect.never, Effect.sync(() => events.push("interrupted"))))
  runtime.dispose()
  await vi.advanceTimersByTimeAsync(100)
  assert.deepStrictEqual(events, ["start 1", "interrupted", "stop 1"])
  assert.isTrue(Exit.isFailure(await runtime.runPromiseExit(version)))
})

it("keeps a worker running for the finalizers above it", async () => {
  vi.useFakeTimers()
  const done = Latch.makeUnsafe()
  const queue = PersistedQueue.make({ name: "last", schema: Schema.Int })
  const flush = Effect.flatMap(queue, ({ offer }) => Effect.andThen(offer(1), Effect.timeoutOption(done.await, 2000)))
  const layer = Layer.effectDiscard(Effect.addFinalizer(() => Effect.orDie(flush))).pipe(
    Layer.provide(QueueWorker.make({ queue, execute: (): Promise<boolean> => runtime.runPromise(done.open) })),
    Layer.provide(PersistedQueue.layer),
    Layer.provide(PersistedQueue.layerStoreMemory)
  )
  const runtime = RaftNode.runtime("finalizer", layer)
  await Promise.all([runtime.context(), vi.advanceTimersByTimeAsync(100)])
  await Promise.all([runtime.dispose(), vi.advanceTimersByTimeAsync(3000)])
  assert.isTrue(done.isOpen())
})

it("releases no layer during a job, and starts no further job", async () => {
  vi.useFakeTimers()
  const events: Array<string> = []
  const after = (millis: number, event: string) => Effect.delay(Effect.sync(() => events.push(event)), millis)
  const queue = PersistedQueue.make({ name: "two", schema: Schema.Int })
  const layer = Layer.effectDiscard(Effect.addFinalizer(() => after(20, "released"))).pipe(
    Layer.provide(QueueWorker.make({ queue, execute: (job) => after(500, `job ${job}`) })),
    Layer.provideMerge(PersistedQueue.layer),
    Layer.provide(PersistedQueue.layerStoreMemory)
  )
  const runtime = RaftNode.runtime("order", layer)
  const offers = runtime.runPromise(Effect.flatMap(queue, ({ offer }) => Effect.all([offer(1), offer(2)])))
  await Promise.all([offers, vi.advanceTimersByTimeAsync(100)])
  await Promise.all([runtime.dispose(), vi.advanceTimersByTimeAsync(3000)])
  assert.deepStrictEqual(events, ["job 1", "released"])
})

it("gives a job's call the worker's `shutdownTimeout`, and no more", async () => {
  vi.useFakeTimers()
  const finished: Array<number> = []
  const queue = PersistedQueue.make({ name: "sleeps", schema: Schema.Int })
  const execute = (millis: number): Promise<number> =>
    runtime.runPromise(Effect.sleep(millis)).then(() => finished.push(millis))
  const layer = QueueWorker.make({ queue, execute, concurrency: 2, shutdownTimeout: 20_000 }).pipe(
    Layer.provideMerge(PersistedQueue.layer),
    Layer.provide(PersistedQueue.layerStoreMemory)
  )
  const runtime = RaftNode.runtime("long jobs", layer)
  const offers = runtime.runPromise(Effect.flatMap(queue, ({ offer }) => Effect.all([offer(19_000), offer(22_000)])))
  await Promise.all([offers, vi.advanceTimersByTimeAsync(100)])
  await Promise.all([runtime.dispose(), vi.advanceTimersByTimeAsync(30_000)])
  assert.deepStrictEqual(finished, [19_000])
})

it("stops waiting for jobs while a running one finishes, so that other processes get them", async () => {
  vi.useFakeTimers()
  let [taken, waiting] = [0, 0]
  const idle = Effect.acquireUseRelease(
    Effect.sync(() => waiting++),
    () => Effect.never,
    () => Effect.sync(() => waiting--)
  )
  const take = <A, E, R>(handler: (job: number, info: QueueWorker.JobInfo) => Effect.Effect<A, E, R>) =>
    Effect.suspend(() => taken++ === 0 ? handler(1, { id: "1", attempts: 1 }) : idle)
  const worker = QueueWorker.make({
    queue: Effect.succeed({ take }),
    concurrency: 3,
    execute: () => Effect.sleep(3000)
  })
  const runtime = RaftNode.runtime("draining", worker)
  await Promise.all([runtime.context(), vi.advanceTimersByTimeAsync(100)])
  const [before, disposed] = [waiting, runtime.dispose()]
  await vi.advanceTimersByTimeAsync(100)
  const during = waiting
  await Promise.all([disposed, vi.advanceTimersByTimeAsync(3000)])
  assert.deepStrictEqual([before, during, taken], [2, 0, 3])
})
