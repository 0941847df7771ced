import { assert, describe, it } from "@effect/vitest"
import { Clock, type Duration, Effect, Fiber } from "effect"
import type { ReadOptions } from "effect-raft/Raft"
import { Busy, NotLeader, Unknown } from "effect-raft/RaftError"
import { OvertakingQuery, PatientQuery } from "effect-raft/shared/SlowWork"
import type { SlowEntry } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import { SeesOtherStatements } from "../../../../src/internal/member/remote/authorization.ts"
import { maxWait, slowBatch } from "../../../../src/internal/member/replica/slowApply.ts"
import { maxWaiting, SlowReads } from "../../../../src/internal/member/replica/slowReads.ts"
import { type Backend, Transaction } from "../../../../src/internal/statements/backend.ts"
import { request } from "../../../OneDatabase.ts"

const fork = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })
const stale = { consistency: "stale" } as const
const transaction = Object.assign(new Transaction(false), { base: 5 })

/** A slow writer on a node that completes only the reads that overtake. */
const make = Effect.map(Clock.Clock, (clock) => {
  const writer = {
    applied: 5,
    firstUnapplied: 6,
    hasTrial: false,
    isSlow: true,
    onSlow: undefined as (() => void) | undefined,
    whyBlocked: (): string | undefined => undefined,
    pipeline: { closeGroup: () => {}, drained: Effect.never, flush: () => {}, isEmpty: false },
    stuck: { current: (): SlowEntry | undefined => undefined, millis: 0, outline: undefined as string | undefined },
    worker: { load: 1 }
  }
  const reads = new SlowReads(writer, clock)
  const read = reads.extendRead((query) => query instanceof OvertakingQuery ? Effect.void : Effect.never, 5000)
  return { read, reads, writer }
})

it.effect("a stale query overtakes a transaction only until that is acknowledged", () =>
  Effect.gen(function*() {
    const { read, reads, writer } = yield* make
    const timeout = Effect.delay(Effect.fail(new Unknown({ position: undefined })), 1000)
    const commit = yield* fork(reads.beforeEarlyReply(transaction, timeout))
    yield* read(undefined, stale)
    yield* TestClock.adjust(1000)
    yield* Fiber.join(commit)
    const query = yield* fork(read(undefined, stale))
    yield* TestClock.adjust(3000)
    assert.isUndefined(query.pollUnsafe())
    writer.applied = 6
    yield* TestClock.adjust(1000)
    assert.strictEqual(query.pollUnsafe()?._tag, "Success")
  }))

it.effect("waiting queries are bounded, and do not keep stale queries out", () =>
  Effect.gen(function*() {
    const { read, reads } = yield* make
    const waiting = yield* Effect.replicateEffect(fork(reads.drained), maxWaiting)
    assert.propertyVal(yield* Effect.flip(read(undefined)), "kind", "Overloaded")
    yield* read(undefined, stale)
    yield* Fiber.interruptAll(waiting)
    assert.isUndefined((yield* fork(read(undefined))).pollUnsafe())
  }))

const isDone = (fiber: Fiber.Fiber<unknown, unknown>) => fiber.pollUnsafe() !== undefined

/** A node on which entry 6 was committed at the time 0, and is the last one. It completes no other read. */
const nodeRead = (query: unknown, { maxAge = Infinity }: ReadOptions<Duration.Input> = {}) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => {
    if (!(query instanceof OvertakingQuery)) return Effect.never
    return query.applied >= 6 || now <= Number(maxAge) ? Effect.void : Effect.fail(new Busy({ retryAfter: 1 }))
  })

/** The ways in which a query waits for the writer: in the node, and in each method of the backend. */
const waitsOf = (reads: SlowReads) => {
  const drained = () => Effect.andThen(reads.drained, Effect.interrupt)
  const inner: Partial<Backend> = { catchUp: () => Effect.void, read: drained, view: drained }
  const backend = reads.extend(inner as Backend, nodeRead)
  return (options: ReadOptions) =>
    Effect.forEach([
      reads.extendRead(nodeRead, 5000)(undefined, options),
      backend.awaitRows!(options),
      backend.read(request("SELECT 1"), options),
      Effect.scoped(backend.view(options))
    ], fork<unknown, unknown>)
}

describe("a query overtakes", () => {
  /** Whether each way to wait has ended, for a query that starts three seconds after entry 6. */
  const overtakes = Effect.fnUntraced(function*(reads: SlowReads, options: ReadOptions) {
    yield* TestClock.setTime(3000)
    return [...new Set((yield* waitsOf(reads)(options)).map(isDone))]
  })

  it.effect("only if the rows before the slow entry are within its maxAge", () =>
    Effect.gen(function*() {
      const { reads } = yield* make
      assert.deepStrictEqual(yield* overtakes(reads, { ...stale, maxAge: 3000 }), [true])
      assert.deepStrictEqual(yield* overtakes(reads, { ...stale, maxAge: 2999 }), [false])
    }))

  it.effect("only if that includes the commands that the pipeline still holds", () =>
    Effect.gen(function*() {
      const { reads, writer } = yield* make
      writer.firstUnapplied = Infinity
      writer.pipeline.flush = () => void (writer.firstUnapplied = 6)
      assert.deepStrictEqual(yield* overtakes(reads, { ...stale, maxAge: 2999 }), [false])
    }))

  it.effect("only if it is stale", () =>
    Effect.gen(function*() {
      const { reads } = yield* make
      for (const options of [{}, { consistency: "linearizable" }, { consistency: "lease" }] as const) {
        assert.deepStrictEqual(yield* overtakes(reads, options), [false])
      }
    }))

  it.effect("only once the writer is slow", () =>
    Effect.gen(function*() {
      const { reads, writer } = yield* make
      writer.isSlow = false
      const queries = yield* waitsOf(reads)(stale)
      yield* TestClock.adjust(3000)
      assert.isFalse(queries.some(isDone))
      writer.isSlow = true
      writer.onSlow?.()
      yield* TestClock.adjust(1)
      assert.isTrue(queries.every(isDone))
    }))

  it.effect("only if the rows have the latest acknowledged transaction, in any order of the replies", () =>
    Effect.gen(function*() {
      const { reads } = yield* make
      yield* reads.beforeEarlyReply(transaction, Effect.void)
      yield* reads.beforeEarlyReply(Object.assign(new Transaction(false), { base: 4 }), Effect.void)
      assert.deepStrictEqual(yield* overtakes(reads, stale), [false])
    }))
})

it.effect("a query keeps its consistency and its maxAge while it waits", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    Object.assign(writer, { isSlow: false, pipeline: { ...writer.pipeline, isEmpty: true, drained: Effect.void } })
    const received: Array<unknown> = []
    const receive = (...args: Array<unknown>) =>
      Effect.andThen(Effect.sync(() => received.push(args.at(-1))), Effect.never)
    const inner: Partial<Backend> = { catchUp: receive, read: receive, view: receive, check: receive }
    const backend = reads.extend(inner as Backend, nodeRead)
    for (const options of [{ consistency: "linearizable" }, { ...stale, maxAge: 7 }] as const) {
      const queries = [
        reads.extendRead(receive, 5000)(undefined, options),
        backend.catchUp(options),
        backend.awaitRows!(options),
        backend.read(request("SELECT 1"), options),
        Effect.scoped(backend.view(options)),
        backend.check(transaction, options)
      ]
      yield* Effect.forEach(queries, fork<unknown, unknown>)
      assert.deepStrictEqual(received.splice(0), queries.map(() => options))
    }
  }))

it.effect("a transaction is acknowledged before it is applied, unless that may take long", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    const isEarly = (state: Partial<typeof writer>, replayCost = slowBatch - 1) => {
      Object.assign(writer, { isSlow: false, hasTrial: false }, state)
      const own = Object.assign(new Transaction(false), { replayCost })
      return Effect.map(fork(reads.beforeEarlyReply(own, Effect.never)), isDone)
    }
    assert.isTrue(yield* isEarly({}))
    assert.isFalse(yield* isEarly({}, slowBatch))
    assert.isFalse(yield* isEarly({ isSlow: true }))
    assert.isFalse(yield* isEarly({ hasTrial: true }))
  }))

it.effect("an acknowledged transaction shares no commit with a later entry, which may be slow", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    let closed = 0
    writer.pipeline.closeGroup = () => void closed++
    for (const isSlow of [false, true]) {
      writer.isSlow = isSlow
      yield* reads.beforeEarlyReply(transaction, Effect.void)
    }
    assert.strictEqual(closed, 2)
  }))

it.effect("a transaction that is acknowledged at once keeps stale queries from overtaking it", () =>
  Effect.gen(function*() {
    const { read, reads, writer } = yield* make
    writer.isSlow = false
    yield* reads.beforeEarlyReply(transaction, Effect.never)
    writer.isSlow = true
    assert.isFalse(isDone(yield* fork(read(undefined, stale))))
  }))

it.effect("a follower that exceeds maxAge during a slow entry catches up with a linearizable read", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    writer.worker.load = 0
    const catchesUp = (leader: string | undefined, options: ReadOptions = stale) =>
      reads.extendRead(
        (_, given) => given?.consistency === undefined ? Effect.void : Effect.fail(new NotLeader({ leader })),
        5000
      )(undefined, options).pipe(Effect.isSuccess)
    assert.isTrue(yield* catchesUp("n2"))
    assert.isFalse(yield* catchesUp(undefined))
    assert.isFalse(yield* catchesUp("n2", { consistency: "lease" }))
    writer.isSlow = false
    assert.isFalse(yield* catchesUp("n2"))
  }))

describe("a query outlasts its timeout", () => {
  const waiting = Effect.gen(function*() {
    const { reads, writer } = yield* make
    const queries: Array<PatientQuery> = []
    const read = reads.extendRead((query) => {
      if (query instanceof PatientQuery) queries.push(query)
      return Effect.never
    }, 5000)
    const fiber = yield* fork(read(undefined))
    const keepsWaitingAfter = (millis: number) => Effect.map(TestClock.adjust(millis), () => queries[0]?.keepsWaiting())
    assert.isTrue(yield* keepsWaitingAfter(0))
    return { fiber, keepsWaitingAfter, writer }
  })

  it.effect("until one timeout after the writer was last slow", () =>
    Effect.gen(function*() {
      const { keepsWaitingAfter, writer } = yield* waiting
      writer.onSlow?.()
      writer.isSlow = false
      assert.deepStrictEqual([yield* keepsWaitingAfter(4999), yield* keepsWaitingAfter(1)], [true, false])
    }))

  it.effect("for at most maxWait", () =>
    Effect.gen(function*() {
      const { keepsWaitingAfter } = yield* waiting
      assert.deepStrictEqual([yield* keepsWaitingAfter(maxWait - 1), yield* keepsWaitingAfter(1)], [true, false])
    }))

  it.effect("unless the writer is blocked, or the caller has left", () =>
    Effect.gen(function*() {
      const [blocked, left] = [yield* waiting, yield* waiting]
      blocked.writer.whyBlocked = () => "it is stuck"
      yield* Fiber.interrupt(left.fiber)
      assert.deepStrictEqual([yield* blocked.keepsWaitingAfter(0), yield* left.keepsWaitingAfter(0)], [false, false])
    }))
})

it.effect("slow work keeps a node ready, until its entry is stuck and has run for maxWait", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    const isRunning = (millis: number, isStuck: boolean) => {
      writer.stuck.millis = millis
      writer.stuck.current = () => ({ position: { term: 1, index: 6 }, description: "", isStuck })
      return reads.isRunning()
    }
    const results = [isRunning(maxWait - 1, true), isRunning(maxWait, false), isRunning(maxWait, true)]
    assert.deepStrictEqual(results, [true, true, false])
    writer.isSlow = false
    assert.isFalse(isRunning(0, false))
  }))

it.effect("only a Busy error names the slow statement, and only to a caller that may see it", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    writer.stuck.outline = "UPDATE orders"
    const errorFor = (error: Busy | Unknown, maySee: boolean) => {
      const inner: Partial<Backend> = { catchUp: () => Effect.fail(error) }
      const query = reads.extend(inner as Backend, nodeRead).catchUp({})
      return Effect.flip(Effect.provideService(query, SeesOtherStatements, maySee))
    }
    const [busy, unknown] = [new Busy({ retryAfter: 1 }), new Unknown({ position: undefined })]
    assert.include((yield* errorFor(busy, true)).message, "UPDATE orders")
    assert.strictEqual(yield* errorFor(busy, false), busy)
    assert.strictEqual(yield* errorFor(unknown, true), unknown)
  }))

it.effect("a transaction's Busy error names the slow statement, if there is one", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    const busy = new Busy({ retryAfter: 1 })
    const inner: Partial<Backend> = { execute: () => Effect.fail(busy), check: () => Effect.fail(busy) }
    const backend = reads.extend(inner as Backend, nodeRead)
    const calls: Array<Effect.Effect<unknown, Error>> = [
      backend.execute(transaction, request("SELECT 1")),
      backend.check(transaction, {})
    ]
    const errors = Effect.provideService(Effect.forEach(calls, Effect.flip), SeesOtherStatements, true)
    for (const error of yield* errors) assert.strictEqual(error, busy)
    writer.stuck.outline = "UPDATE orders"
    for (const error of yield* errors) assert.include(error.message, "UPDATE orders")
  }))

it.effect("a stale query that may not overtake tries again once per second", () =>
  Effect.gen(function*() {
    const { reads, writer } = yield* make
    let attempts = 0
    writer.pipeline.flush = () => void attempts++
    yield* TestClock.setTime(1000)
    yield* fork(reads.extendRead(nodeRead, 5000)(undefined, { ...stale, maxAge: 500 }))
    attempts = 0
    yield* TestClock.adjust(3000)
    assert.strictEqual(attempts, 3)
  }))
