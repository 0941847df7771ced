/** Tests the races of a queue's worker, against a service whose replies and statuses the test decides. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger, Queue, Schedule, Stream } from "effect"
import { Locks } from "effect-raft"
import { TestClock } from "effect/testing"
import type { Reply, Request, Run, Status } from "../../../src/internal/outbox/exchange.ts"
import { work, type Worker } from "../../../src/internal/outbox/worker.ts"
import type { Gate } from "../../../src/internal/work/shutdown.ts"

const runOf = (id: number, millis: number): Run => (
  { id, round: 1, item: millis, failures: 0, failingFor: 0, crashes: 0, isCancelled: false }
)

/** An item is the duration of its run. */
const make = Effect.fn(function*(answer: (request: Request, index: number) => Effect.Effect<Partial<Reply>>) {
  const statuses = yield* Queue.unbounded<Status>()
  const scope = yield* Effect.scope
  const seen = { requests: new Array<Request>(), started: new Array<number>(), isStopping: false }
  const gate: Gate = {
    enter: Effect.void,
    leave: Effect.void,
    unlessPaused: (take) => take,
    mayStart: () => !seen.isStopping,
    isStopping: () => seen.isStopping,
    isShutdown: () => seen.isStopping
  }
  const worker: Worker<never, never> = {
    kind: "outbox",
    name: "calls",
    concurrency: 2,
    timeout: Infinity,
    shutdownTimeout: 0,
    retry: Schedule.forever,
    execute: ({ id, item }) => Effect.andThen(Effect.sync(() => seen.started.push(id)), Effect.sleep(Number(item))),
    isDeclared: () => false,
    schedules: new Map(),
    reports: [],
    statuses: Stream.fromQueue(statuses),
    survive: (report) => Effect.asVoid(Effect.forkIn(Effect.retry(report, Schedule.spaced(1000)), scope)),
    exchange: (request) =>
      Effect.suspend(() => answer(request, seen.requests.push(request) - 1)).pipe(
        Effect.map((reply) => ({ round: 1, runs: [], next: null, ...reply }))
      )
  }
  const hold = (token: number) =>
    work(worker, gate, token).pipe(Effect.provide([Layer.mock(Locks.Locks, {}), Logger.layer([])]), Effect.forkChild)
  const show = (status: Status) => Effect.andThen(Queue.offer(statuses, status), TestClock.adjust(1))
  const holder = yield* hold(1)
  yield* show({ round: 1, wait: 0 })
  const reported = (from = 0) =>
    seen.requests.slice(from).flatMap(({ reports }) => reports.map(({ _tag, id, round }) => `${_tag} ${id} ${round}`))
  return { hold, holder, reported, seen, show }
})

/** The first reply has the runs, and the second never arrives. */
const losingSecond = (...runs: ReadonlyArray<Run>) => (_: Request, index: number) =>
  index === 1 ? Effect.never : Effect.succeed({ runs: index === 0 ? runs : [] })

it.effect("a shutdown with no running item still sends the reports of finished runs", () =>
  Effect.gen(function*() {
    const { holder, reported, seen } = yield* make(losingSecond(runOf(1, 10), runOf(2, 20)))
    yield* TestClock.adjust(30)
    seen.isStopping = true
    yield* Fiber.interrupt(holder)
    assert.deepStrictEqual(reported(2), ["Success 1 1", "Success 2 1"])
    assert.deepStrictEqual(seen.requests.slice(2).map((each) => [each.concurrency, each.isLast]), [
      [0, false],
      [0, true]
    ])
  }))

it.effect("a worker that is stopping claims nothing with its reports", () =>
  Effect.gen(function*() {
    const { seen } = yield* make(losingSecond(runOf(1, 10), runOf(2, 1000)))
    seen.isStopping = true
    yield* TestClock.adjust(30)
    assert.deepStrictEqual(seen.requests.map(({ concurrency }) => concurrency), [2, 0])
  }))

it.effect("a survivor acquits its interrupted and unreported runs until they are taken over, and keeps its reports", () =>
  Effect.gen(function*() {
    const { hold, holder, reported, seen, show } = yield* make((request, index) =>
      index === 2
        ? Effect.succeed({ next: { id: 2, round: 1 } })
        : losingSecond(runOf(1, 10), runOf(2, 60_000))(request, index)
    )
    yield* TestClock.adjust(30)
    yield* Fiber.interrupt(holder)
    yield* TestClock.adjust(5000)
    assert.deepStrictEqual(reported(2), ["Rejected 2 0", "Rejected 1 0", "Rejected 2 0", "Rejected 1 0"])
    assert.isFalse(seen.requests.some(({ isLast }) => isLast))
    yield* Effect.andThen(hold(2), show({ round: 1, wait: null }))
    assert.deepStrictEqual(reported(4), ["Success 1 1"])
  }))

it.effect("a cancellation that arrives before its run prevents the run", () =>
  Effect.gen(function*() {
    const { reported, seen, show } = yield* make((_, index) =>
      index === 0 ? Effect.delay(Effect.succeed({ runs: [runOf(1, 60_000)] }), 100) : Effect.succeed({})
    )
    yield* show({ round: 1, wait: null, cancelled: [1] })
    yield* TestClock.adjust(200)
    assert.deepStrictEqual([seen.started, reported()], [[], ["Rejected 1 1"]])
  }))

it.effect("a worker pauses after an exchange that has changed nothing", () =>
  Effect.gen(function*() {
    const { seen } = yield* make((_, index) => index > 100 ? Effect.never : Effect.succeed({}))
    yield* TestClock.adjust(500)
    assert.closeTo(seen.requests.length, 11, 1)
  }))

it.effect("a worker without a free slot exchanges only when the status shows a later round", () =>
  Effect.gen(function*() {
    const runs = [runOf(1, 60_000), runOf(2, 60_000)]
    const { seen, show } = yield* make((_, index) => Effect.succeed(index === 0 ? { runs } : { round: 3 }))
    yield* TestClock.adjust(500)
    assert.lengthOf(seen.requests, 1)
    yield* show({ round: 2, wait: null })
    assert.lengthOf(seen.requests, 2)
  }))
