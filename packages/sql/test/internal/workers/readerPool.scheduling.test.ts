/** How the reader pool schedules queries and views, with fake processes and virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as ReaderPool from "../../../src/internal/workers/readerPool.ts"
import type { CallRequest } from "../../../src/internal/workers/worker.ts"
import type { Events } from "../../../src/internal/workers/workerProcess.ts"
import { request } from "../../OneDatabase.ts"

/** Answers each call immediately, except that it stays in a query whose SQL is `slow`. */
class FakeProcess {
  readonly events: Events
  readonly received: Array<string> = []
  isAlive = true
  slow: number | undefined

  constructor(events: Events) {
    this.events = events
    queueMicrotask(() => events.onMessage({ id: 0, value: undefined as never }))
  }

  readonly send = (calls: ReadonlyArray<CallRequest>) => {
    for (const { args, id } of calls) {
      const sql = /(?:"sql":|^\[)"(\w+)"/.exec(JSON.stringify(args))?.[1]
      if (sql !== undefined) this.received.push(sql)
      if (sql === "slow") this.slow = id
      else queueMicrotask(() => this.respond(id))
    }
  }
  readonly respond = (id: number) => this.events.onMessage({ id, value: { rows: [] } as never })
  readonly report = (millis: number) => this.events.onProgress({ id: this.slow!, entry: 0, millis, isKilled: false })
  readonly killDuring = (id: number) => {
    this.events.onProgress({ id, entry: 0, millis: 0, isKilled: true })
    this.kill()
  }
  readonly kill = () => {
    this.isAlive = false
    queueMicrotask(() => this.events.onExit("SIGKILL"))
  }
  readonly keepAlive = () => {}
}

const make = Effect.gen(function*() {
  const processes: Array<FakeProcess> = []
  const start = (events: Events) => processes[processes.push(new FakeProcess(events)) - 1]!
  const pool = yield* ReaderPool.open({ start, size: 2, timeout: 30_000 })
  const fork = <A, E>(effect: Effect.Effect<A, E>) => Effect.tap(Effect.forkChild(effect), TestClock.adjust(1))
  const alive = () => processes.filter(({ isAlive }) => isAlive).length
  return { alive, fork, pool, processes, read: (sql: string) => pool.read(request(sql)) }
})

it.effect("a query is answered while every view runs a slow statement", () =>
  Effect.gen(function*() {
    const { fork, pool, read } = yield* make
    for (let count = 0; count < 3; count++) yield* fork((yield* pool.view).read(request("slow")))
    assert.deepStrictEqual(yield* read("fast"), { rows: [] })
  }).pipe(Effect.scoped))

it.effect("a queued query runs when a reader is free, unless it was interrupted", () =>
  Effect.gen(function*() {
    const { fork, processes, read } = yield* make
    yield* Effect.replicateEffect(fork(read("slow")), 2)
    const [interrupted, queued] = [yield* fork(read("interrupted")), yield* fork(read("queued"))]
    yield* Fiber.interrupt(interrupted)
    processes[1]!.respond(processes[1]!.slow!)
    yield* Fiber.join(queued)
    assert.deepStrictEqual(processes.map(({ received }) => received), [["slow"], ["slow", "queued"]])
  }).pipe(Effect.scoped))

it.effect("readers start on demand, and idle ones stop, except for one of each kind", () =>
  Effect.gen(function*() {
    const { alive, fork, pool, processes, read } = yield* make
    assert.strictEqual(alive(), 0)
    yield* fork(read("slow"))
    yield* read("fast")
    yield* Effect.scoped(Effect.gen(function*() {
      const [, view] = [yield* pool.view, yield* pool.view]
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual(yield* view.read(request("fast")), { rows: [] })
    }))
    processes[0]!.respond(processes[0]!.slow!)
    for (let period = 0; period < 4; period++) yield* TestClock.adjust("15 seconds")
    assert.deepStrictEqual([processes.length, alive()], [4, 2])
    assert.deepStrictEqual(yield* read("fast"), { rows: [] })
    assert.deepStrictEqual(yield* (yield* pool.view).read(request("fast")), { rows: [] })
    assert.strictEqual(processes.length, 4, "a rare read waited for a process to start")
  }).pipe(Effect.scoped))

it.effect("an abandoned statement in a shared process gets 5 seconds, and the other view then fails", () =>
  Effect.gen(function*() {
    const { fork, pool, processes } = yield* make
    const [first, second, third] = [yield* pool.view, yield* pool.view, yield* pool.view]
    yield* Fiber.interrupt(yield* fork(first.read(request("slow"))))
    processes[0]!.report(4999)
    assert.isTrue(processes[0]!.isAlive)
    processes[0]!.report(5000)
    yield* TestClock.adjust(1)
    const exits = yield* Effect.forEach([second, third], (view) => Effect.exit(view.read(request("fast"))))
    assert.deepStrictEqual(exits.map(Exit.isSuccess), [true, false])
  }).pipe(Effect.scoped))

it.effect("a verdict that times out ends no view, and its reader stops when idle", () =>
  Effect.gen(function*() {
    const { alive, fork, pool, processes } = yield* make
    const views = [yield* pool.view, yield* pool.view]
    const verdict = yield* fork(pool.judge("slow", new Map()))
    processes.find(({ slow }) => slow !== undefined)!.report(30_000)
    assert.isFalse((yield* Fiber.join(verdict)).isAdmitted)
    for (const view of views) assert.deepStrictEqual(yield* view.read(request("fast")), { rows: [] })
    yield* TestClock.adjust("1 minute")
    assert.strictEqual(alive(), views.length)
  }).pipe(Effect.scoped))

it.effect("the statement of a released view gets the long grace period while another view shares its reader", () =>
  Effect.gen(function*() {
    const { alive, fork, pool, processes } = yield* make
    yield* Effect.replicateEffect(pool.view, 2)
    yield* Fiber.interrupt(yield* fork(Effect.scoped(Effect.flatMap(pool.view, ({ read }) => read(request("slow"))))))
    processes[0]!.report(4999)
    assert.strictEqual(alive(), 2)
    processes[0]!.report(5000)
    assert.strictEqual(alive(), 1)
  }).pipe(Effect.scoped))
