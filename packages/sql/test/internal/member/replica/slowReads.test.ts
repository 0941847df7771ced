import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { OvertakingQuery } from "effect-raft/shared/SlowWork"
import { TestClock } from "effect/testing"
import { maxWaiting, SlowReads } from "../../../../src/internal/member/replica/slowReads.ts"
import { Transaction } from "../../../../src/internal/statements/backend.ts"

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
    onSlow: undefined,
    whyBlocked: () => undefined,
    pipeline: { closeGroup: () => {}, drained: Effect.never, flush: () => {}, isEmpty: false },
    stuck: { current: () => undefined, millis: 0, outline: undefined },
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
