/** How the client and the database of a node speak of transactions. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { Busy } from "effect-raft/RaftError"
import { Transaction } from "../src/internal/client/backend.ts"
import { Lost } from "../src/internal/database/openTransaction.ts"
import { OptimisticExecution, sizeOf } from "../src/internal/transactions/optimisticExecution.ts"
import { here } from "../src/internal/workers/calls.ts"
import { OneDatabase, request } from "./OneDatabase.ts"

/** `said` gets the arguments of each call. */
const make = () => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)")
  const said: Array<ReadonlyArray<unknown>> = []
  const call = here(one.database)
  const listening: typeof call = (name, ...args) => {
    said.push(args)
    return call(name, ...args)
  }
  return { one, said, trials: new OptimisticExecution(listening, 1000) }
}

const count = request("SELECT count(*) FROM t")

it.effect("the database hears each thing once, and forgets a transaction when another one goes on", () =>
  Effect.gen(function*() {
    const { one, said, trials } = make()
    const [first, second] = [new Transaction(false), new Transaction(false)]
    yield* trials.next(first, count)
    yield* trials.next(first, count)
    one.run("INSERT INTO t VALUES (1)")
    assert.property(one.database.check(1, undefined), "lost")
    yield* trials.forget(first)
    yield* trials.next(second, count)
    yield* trials.next(second, count)
    assert.isUndefined(one.database.check(1, undefined))
    const fresh = { base: 0, ignoresForeignKeys: false, steps: [] }
    assert.deepStrictEqual(said, [
      [1, fresh, count, []],
      [1, undefined, count, []],
      [2, fresh, count, [1]],
      [2, undefined, count, []]
    ])
    // One that goes on after all tells what was said before.
    assert.instanceOf(yield* Effect.flip(trials.next(first, count)), Lost)
    assert.deepStrictEqual(said.at(-1), [3, { base: 1, ignoresForeignKeys: false, steps: first.steps }, count, []])
    assert.lengthOf(first.steps, 2)
  }))

it.effect("a statement may end a transaction, or be too large for it", () =>
  Effect.gen(function*() {
    const { one, trials } = make()
    one.run("INSERT INTO t VALUES (1)")
    const transaction = new Transaction(false)
    const large = request("INSERT INTO t VALUES (?)", "x".repeat(500))
    assert.property(yield* trials.next(transaction, large), "rows")
    assert.deepInclude(yield* trials.next(transaction, large), {
      refusal: { errcode: 18, message: "a transaction has at most 1000 bytes in all its statements" }
    })
    assert.strictEqual(transaction.end, "open")
    const other = new Transaction(false)
    yield* trials.next(other, request("INSERT OR ROLLBACK INTO t VALUES (1)"))
    assert.strictEqual(other.end, "rolled back")
  }))

it.effect("a database that cannot go on is busy, and the statement has not happened", () =>
  Effect.gen(function*() {
    const trials = new OptimisticExecution(() => Effect.die(new Error("the disk is full")), 1000)
    assert.instanceOf(yield* Effect.flip(trials.next(new Transaction(false), count)), Busy)
  }))

it.effect("a statement that runs already belongs to its transaction, also if the caller gives up", () =>
  Effect.gen(function*() {
    const { one } = make()
    const latch = Latch.makeUnsafe()
    const call = here(one.database)
    const trials = new OptimisticExecution((name, ...args) => Effect.andThen(latch.await, call(name, ...args)), 1000)
    const transaction = new Transaction(false)
    const running = yield* Effect.forkChild(trials.next(transaction, count), { startImmediately: true })
    yield* Effect.forkChild(Fiber.interrupt(running), { startImmediately: true })
    yield* latch.open
    yield* Fiber.await(running)
    assert.lengthOf(transaction.steps, 1)
  }))

it("a blob counts by its bytes", () => {
  assert.strictEqual(sizeOf(request("SELECT ?, ?, ?", new Uint8Array(50), "text", 7)), 14 + 50 + 4 + 1)
})
