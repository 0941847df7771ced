import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { RunningStatements, Source } from "../../../../src/internal/member/observability/runningStatements.ts"
import { type Backend, Transaction } from "../../../../src/internal/statements/backend.ts"
import type { Request } from "../../../../src/internal/statements/protocol/statement.ts"

const request: Request = { sql: "SELECT ?", params: ["secret"], form: "rows", bigints: false, at: 0, seed: "a" }
const command = { steps: [request], base: 0, ignoresForeignKeys: false }
const cancelled = { rejection: { errcode: 4, message: "the statement was cancelled by ann and changed nothing" } }

/** A backend whose statements never end, except for chunks, and for a write once both latches are open. */
const setUp = Effect.gen(function*() {
  const statements = new RunningStatements(yield* Clock.Clock)
  const [tried, applied] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const events: Array<string> = []
  const endless = Effect.onInterrupt(Effect.never, () => Effect.sync(() => events.push("interrupted")))
  const propose = statements.trackProposals(() => applied.await)
  const backend: Backend = {
    catchUp: () => Effect.void,
    check: () => Effect.void,
    forget: () => Effect.void,
    read: () => endless,
    execute: () => endless,
    commit: () => Effect.as(tried.whenOpen(propose("")), { resultSets: [] }),
    view: () =>
      Effect.succeed({ read: () => endless, chunk: () => Effect.succeed({ outcome: { rows: [] }, isLast: false }) })
  }
  statements.onEnd(({ kind }, millis, exit) => events.push(`${kind} ${millis} ${exit?._tag}`))
  const cancel = () => statements.cancel(statements.list(1)[0]?.id ?? "", "ann")
  return { applied, backend: statements.wrap(backend), cancel, events, statements, tried }
})

const start = Effect.forkChild({ startImmediately: true })

it.effect("a query is listed without its parameters, and its cancellation is an error for its caller", () =>
  Effect.gen(function*() {
    const { backend, cancel, events, statements } = yield* setUp
    const query = yield* start(Effect.provideService(backend.read(request, {}), Source, "bob"))
    yield* TestClock.adjust(30)
    assert.deepStrictEqual(statements.list(10), [
      { id: "0.1", kind: "query", sql: "SELECT ?", count: 1, source: "bob", millis: 30, isCancellable: true }
    ])
    assert.strictEqual(cancel(), "cancelled")
    assert.deepStrictEqual(yield* Fiber.join(query), cancelled)
    assert.deepStrictEqual(events, ["interrupted", "query 30 Success"])
    assert.strictEqual(statements.cancel("0.1", "ann"), "notRunning")
  }))

it.effect("an interrupted caller stops its statement, and a cancelled statement ends its transaction", () =>
  Effect.gen(function*() {
    const { backend, cancel, events, statements } = yield* setUp
    const transaction = new Transaction(false)
    yield* Fiber.interrupt(yield* start(backend.execute(transaction, request)))
    assert.deepStrictEqual([events, statements.size], [["interrupted", "transaction 0 undefined"], 0])
    const executing = yield* start(backend.execute(transaction, request))
    cancel()
    assert.deepStrictEqual(yield* Fiber.join(executing), cancelled)
    assert.strictEqual(transaction.end, "rolled back")
  }))

it.effect("a write can be cancelled until it is proposed", () =>
  Effect.gen(function*() {
    const { applied, backend, cancel, tried } = yield* setUp
    const early = yield* start(backend.commit(command))
    assert.strictEqual(cancel(), "cancelled")
    assert.deepStrictEqual(yield* Fiber.join(early), cancelled)
    yield* tried.open
    const late = yield* start(backend.commit(command))
    assert.strictEqual(cancel(), "proposed")
    yield* applied.open
    assert.deepStrictEqual(yield* Fiber.join(late), { resultSets: [] })
  }))

it.effect("a stream is listed between its chunks, until it is cancelled or its view closes", () =>
  Effect.gen(function*() {
    const { backend, cancel, statements } = yield* setUp
    yield* Effect.scoped(Effect.gen(function*() {
      const view = yield* backend.view({})
      yield* view.chunk(request, 0)
      yield* view.chunk(request, 1)
      yield* view.chunk({ ...request, seed: "b" }, 0)
      assert.deepStrictEqual(statements.list(10).map(({ id }) => id), ["0.1", "0.2"])
      cancel()
      assert.deepStrictEqual(yield* view.chunk(request, 2), { outcome: cancelled, isLast: true })
      assert.strictEqual(statements.size, 1)
    }))
    assert.strictEqual(statements.size, 0)
  }))
