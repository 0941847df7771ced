import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Array, Duration, Effect, Fiber, Latch, Layer, Option, Tracer } from "effect"
import { QueueWorker, Raft } from "effect-raft"
import { frozenMember, member, offer, query, queue, stored, trigger } from "./Jobs.ts"

const ids = ["n1", "n2", "n3"]
const node = (options: Raft.Options) =>
  Layer.provideMerge(SqlQueue.layer(), Sql.layer({ ...options, file: ":memory:" }))
const lastIndex = Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last))
const completed = query("SELECT count(*) FROM effect_queue WHERE state = 'completed' AND attempts = 1")
const workers = (concurrency: number, handler: Effect.Effect<unknown> = Effect.void) =>
  QueueWorker.make({ queue, concurrency, execute: () => handler })

it.effect("a worker records a success with its next claim, and before its next job starts", () =>
  Effect.gen(function*() {
    yield* Effect.replicateEffect(offer(1), 20, { concurrency: 20 })
    const [before, seen] = [yield* lastIndex, Array.empty<number>()]
    yield* Layer.build(QueueWorker.make({ queue, execute: () => Effect.map(completed, (n) => seen.push(Number(n))) }))
    assert.isAtMost((yield* Effect.delay(lastIndex, 1000)) - before, 22)
    assert.deepStrictEqual(seen, Array.range(0, 19))
  }).pipe(Effect.scoped, Effect.provide(member)))

it.effect("other processes take the jobs for which the offering one has no worker", () => {
  const runs: Array<string> = []
  const busy = (id: string) => workers(2, Effect.andThen(Effect.sync(() => runs.push(id)), Effect.sleep(1000)))
  return TestCluster.scenario(
    (options) => Layer.provideMerge(busy(options.id), node(options)),
    ({ leader }) =>
      Effect.gen(function*() {
        yield* Effect.delay(leader.run(Effect.replicateEffect(offer(1), 6)), 1000)
        yield* Effect.sleep(200)
        assert.sameMembers(runs, [...ids, ...ids])
      })
  )
})

it.effect("offers fail as soon during an outage as a single one does, however many wait", () =>
  TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.node("n1").run(offer(0))
      yield* Effect.all([cluster.node("n2").kill, cluster.node("n3").kill, Effect.sleep("10 seconds")])
      const timeToFail = Effect.map(Effect.timed(Effect.flip(offer(1))), ([time]) => Duration.toMillis(time))
      const [first = 0, ...others] = yield* cluster.node("n1").run(
        Effect.forEach(Array.range(0, 600), (at) => Effect.delay(timeToFail, Math.sign(at)), {
          concurrency: "unbounded"
        })
      )
      assert.isBelow(Math.max(...others), first + 1000)
    })))

it.effect.each(["ABORT", "FAIL", "ROLLBACK"])(
  "an offer that raises %s fails no other job of its write",
  (action) =>
    Effect.gen(function*() {
      yield* Effect.all([query(trigger(action)), Layer.build(workers(4)), Effect.sleep(100)])
      const results = yield* Effect.forEach([19, 20, 21], (value) => Effect.isSuccess(offer(value)), { concurrency: 3 })
      assert.deepStrictEqual([results, yield* Effect.delay(completed, 1000)], [[true, false, true], [[2]]])
    }).pipe(Effect.scoped, Effect.provide(member))
)

it.effect("an offer that is interrupted while it waits is not stored, and the others are, in order", () =>
  Effect.gen(function*() {
    yield* Fiber.interrupt(yield* Effect.forkChild(offer(0), { startImmediately: true }))
    yield* Effect.forEach(Array.range(1, 600), offer, { concurrency: "unbounded" })
    assert.deepStrictEqual(yield* stored, Array.range(1, 600))
  }).pipe(Effect.provide(member)))

it.effect("the span of a shared write leads to each of its callers", () => {
  const spans: Array<Tracer.Span> = []
  const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
  return Effect.gen(function*() {
    yield* Effect.forEach(["a", "b"], (name) => Effect.withSpan(offer(1), name), { concurrency: 2 })
    const [first, second] = ["a", "b"].map((caller) => spans.find(({ name }) => name === caller))
    const write = spans.find(({ parent }) => Option.getOrUndefined(parent) === first)
    assert.sameMembers(write?.links.map(({ span }) => span) ?? [], [second])
  }).pipe(Effect.provide(member), Effect.withTracer(tracer))
})

it.effect("jobs run, and a shutdown records their successes, while the test clock stands still", () =>
  Effect.gen(function*() {
    const [hasRun, producer] = [Latch.makeUnsafe(), yield* Layer.build(Layer.fresh(SqlQueue.layer()))]
    const run = <E, R>(offered: Effect.Effect<unknown, E, R>) => Effect.all([hasRun.close, offered, hasRun.await])
    const both = Effect.andThen(run(offer(1)), run(Effect.provide(offer(2), producer)))
    yield* Effect.provide(Effect.replicateEffect(both, 3), workers(1, hasRun.open))
    assert.deepStrictEqual(yield* completed, [[6]])
  }).pipe(Effect.scoped, Effect.provide(frozenMember)))
