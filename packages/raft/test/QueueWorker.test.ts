/** The worker layer's options, spans and metrics. `test/work` has its failure handling. */
import { RaftNode } from "@effect-raft/node"
import * as Stores from "@effect-raft/stores"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Latch, Layer, Logger, Metric, Schema, Tracer } from "effect"
import { QueueWorker } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { durationOf, runsOf } from "../src/internal/work/workMetrics.ts"

const queue = PersistedQueue.make({ name: "mails", schema: Schema.Int })
const offer = (...jobs: ReadonlyArray<number>) =>
  Effect.flatMap(queue, ({ offer }) => Effect.forEach(jobs, (job) => offer(job, { id: `mail ${job}` })))

const queues = PersistedQueue.layer.pipe(
  Layer.provide(Stores.layerStores()),
  Layer.provide(RaftNode.layerMemory(Stores.services)),
  Layer.provideMerge(Logger.layer([]))
)

const withWorker = (worker: Layer.Layer<never, never, PersistedQueue.PersistedQueueFactory>) =>
  Effect.provide(Layer.provide(Layer.provideMerge(worker, queues), RunningClock.layer))

it.effect("runs as many jobs at a time as `concurrency` says", () => {
  let [running, most, finished] = [0, 0, 0]
  const execute = Effect.fnUntraced(function*() {
    most = Math.max(most, ++running)
    yield* Effect.sleep(1000)
    running--
    finished++
  })
  return Effect.gen(function*() {
    yield* Effect.andThen(offer(1, 2, 3, 4, 5, 6, 7), Effect.sleep(3500))
    assert.deepStrictEqual([most, finished], [3, 7])
  }).pipe(withWorker(QueueWorker.make({ queue, concurrency: 3, execute })))
})

it.effect.each([{ concurrency: 0 }, { concurrency: Infinity }, { concurrency: 1.5 }, { timeout: 0 }])(
  "rejects %o",
  (options) =>
    Effect.map(
      Effect.exit(withWorker(QueueWorker.make({ queue, execute: () => Effect.void, ...options }))(Effect.void)),
      (exit) => assert.match(String(exit), new RegExp(`${Object.keys(options).join()} is .* and must be`))
    )
)

it.effect("aborts the signal of a handler that returns an effect, before that effect has ended", () => {
  const signals: Array<AbortSignal> = []
  const execute = (
    _: number,
    { signal }: QueueWorker.RunContext
  ) => (signals.push(signal), Effect.uninterruptible(Effect.sleep(4000)))
  return Effect.gen(function*() {
    yield* Effect.andThen(offer(1), Effect.sleep(1500))
    assert.deepStrictEqual(signals.map(({ aborted }) => aborted), [true])
  }).pipe(withWorker(QueueWorker.make({ queue, timeout: 1000, execute })))
})

it.effect("fails an attempt whose promise resolves to an effect, which has not run", () => {
  let calls = 0
  return Effect.gen(function*() {
    yield* Effect.andThen(offer(1), Effect.sleep(1500))
    assert.strictEqual(calls, 2)
  }).pipe(withWorker(QueueWorker.make({ queue, execute: async () => (calls++, Effect.log("sent")) })))
})

it.effect("takes the `Exit` to which a promise resolves as the attempt's result", () => {
  let calls = 0
  return Effect.gen(function*() {
    yield* Effect.andThen(offer(1), Effect.sleep("1 minute"))
    assert.strictEqual(calls, 2)
  }).pipe(withWorker(QueueWorker.make({ queue, execute: async () => calls++ === 0 ? Exit.fail("busy") : Exit.void })))
})

it.effect("gives each run a root span, and counts its outcome and duration", () => {
  const spans: Array<Tracer.Span> = []
  const tracer = Tracer.make({
    span: (options) => {
      const span = new Tracer.NativeSpan(options)
      spans.push(span)
      return span
    }
  })
  const execute = (_: number, { attempts }: QueueWorker.JobInfo) =>
    Effect.withSpan(Effect.delay(attempts === 1 ? Effect.fail("no") : Effect.void, 2000), "send")
  return Effect.gen(function*() {
    yield* Effect.andThen(offer(1), Effect.sleep("10 seconds"))
    const runs = spans.filter(({ name }) => name === "send").map(({ parent }) => parent._tag === "Some" && parent.value)
    assert.deepStrictEqual(
      runs.map((run) => run && run._tag === "Span" && [run.name, run.attributes.get("raft.work.id"), run.parent._tag]),
      [["queue mails", "mail 1", "None"], ["queue mails", "mail 1", "None"]]
    )
    const work = { kind: "queue", name: "mails" } as const
    for (const [outcome, count] of [["success", 1], ["failure", 1], ["interrupted", 0]] as const) {
      assert.strictEqual((yield* Metric.value(runsOf({ ...work, outcome }))).count, count)
    }
    assert.strictEqual((yield* Metric.value(durationOf(work))).sum, 4)
  }).pipe(
    withWorker(QueueWorker.make({ queue, execute })),
    Effect.withTracer(tracer),
    Effect.provideService(Metric.MetricRegistry, new Map())
  )
})

it.effect("a shutdown does not wait forever for a job while the test clock stands still", () => {
  const [started, events] = [Latch.makeUnsafe(), [] as Array<string>]
  const execute = () =>
    Effect.onInterrupt(Effect.andThen(started.open, Effect.never), () => Effect.sync(() => events.push("interrupted")))
  return Effect.andThen(offer(1), started.await).pipe(
    Effect.provide(Layer.provideMerge(QueueWorker.make({ queue, execute }), queues)),
    Effect.map(() => assert.deepStrictEqual(events, ["interrupted"]))
  )
})
