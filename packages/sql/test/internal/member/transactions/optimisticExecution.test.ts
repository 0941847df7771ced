/** The calls between a node's client and its database during optimistic transactions. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Scheduler } from "effect"
import { Busy } from "effect-raft/RaftError"
import { OptimisticExecution } from "../../../../src/internal/member/transactions/optimisticExecution.ts"
import { Transaction } from "../../../../src/internal/statements/backend.ts"
import { Conflict } from "../../../../src/internal/statements/openTransaction.ts"
import { sizeOf } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { inThread } from "../../../../src/internal/workers/calls.ts"
import { OneDatabase, request } from "../../../OneDatabase.ts"

/** `calls` records the arguments of each call. */
const make = () => {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n UNIQUE)")
  const calls: Array<ReadonlyArray<unknown>> = []
  const call = inThread(one.database)
  const recording: typeof call = (name, ...args) => {
    calls.push(args)
    return call(name, ...args)
  }
  return { one, calls, optimistic: new OptimisticExecution(recording, 1000) }
}

const count = request("SELECT count(*) FROM t")

it.effect("each statement is sent once, and a release is piggybacked on the next statement", () =>
  Effect.gen(function*() {
    const { one, calls, optimistic } = make()
    const [first, second] = [new Transaction(false), new Transaction(false)]
    yield* optimistic.execute(first, count)
    yield* optimistic.execute(first, count)
    one.run("INSERT INTO t VALUES (1)")
    assert.property(one.database.check(1, undefined), "conflict")
    yield* optimistic.forget(first)
    yield* optimistic.execute(second, count)
    yield* optimistic.execute(second, count)
    assert.throws(() => one.database.check(1, undefined), /does not have this transaction/)
    const fresh = { base: 0, ignoresForeignKeys: false, steps: [] }
    assert.deepStrictEqual(calls, [
      [1, fresh, count, [], undefined],
      [1, undefined, count, [], undefined],
      [2, fresh, count, [1], undefined],
      [2, undefined, count, [], undefined]
    ])
    // A released transaction that continues resends its earlier statements.
    assert.instanceOf(yield* Effect.flip(optimistic.execute(first, count)), Conflict)
    assert.deepStrictEqual(calls.at(-1), [
      3,
      { base: 1, ignoresForeignKeys: false, steps: first.steps },
      count,
      [],
      undefined
    ])
    assert.lengthOf(first.steps, 2)
  }))

it.effect("a statement can roll back its transaction or exceed the size limit", () =>
  Effect.gen(function*() {
    const { one, optimistic } = make()
    one.run("INSERT INTO t VALUES (1)")
    const transaction = new Transaction(false)
    const large = request("INSERT INTO t VALUES (?)", "x".repeat(500))
    assert.property(yield* optimistic.execute(transaction, large), "rows")
    assert.deepInclude(yield* optimistic.execute(transaction, large), {
      rejection: { errcode: 18, message: "the statements of this transaction exceed the maximum of 1000 bytes" }
    })
    assert.strictEqual(transaction.end, "open")
    const other = new Transaction(false)
    yield* optimistic.execute(other, request("INSERT OR ROLLBACK INTO t VALUES (1)"))
    assert.strictEqual(other.end, "rolled back")
  }))

it.effect("a node-local database error fails the statement with Busy", () =>
  Effect.gen(function*() {
    const optimistic = new OptimisticExecution(() => Effect.die(new Error("the disk is full")), 1000)
    assert.instanceOf(yield* Effect.flip(optimistic.execute(new Transaction(false), count)), Busy)
  }))

it.effect("an interrupted statement is not part of its transaction, even if the database has run it", () =>
  Effect.gen(function*() {
    const { one } = make()
    const latch = Latch.makeUnsafe()
    const call = inThread(one.database)
    const optimistic = new OptimisticExecution((name, ...args) => Effect.tap(call(name, ...args), latch.await), 1000)
    const transaction = new Transaction(false)
    const insert = optimistic.execute(transaction, request("INSERT INTO t VALUES (1)"))
    yield* Fiber.interrupt(yield* Effect.forkChild(insert, { startImmediately: true }))
    yield* latch.open
    assert.lengthOf(transaction.steps, 0)
    assert.deepEqual(yield* optimistic.execute(transaction, count), { rows: [{ "count(*)": 0 }] })
  }))

it("sizeOf counts the bytes of a blob", () => {
  assert.strictEqual(sizeOf(request("SELECT ?, ?, ?", new Uint8Array(50), "text", 7)), 14 + 50 + 4 + 1)
})

it.effect("a transaction sees exactly its recorded statements, wherever one is interrupted", () =>
  Effect.gen(function*() {
    for (let operations = 3; operations < 30; operations++) {
      const { optimistic } = make()
      const transaction = new Transaction(false)
      yield* optimistic.execute(transaction, request("INSERT INTO t VALUES (1)")).pipe(
        Effect.provideService(Scheduler.MaxOpsBeforeYield, operations),
        Effect.forkChild({ startImmediately: true }),
        Effect.flatMap(Fiber.interrupt)
      )
      const rows = [{ "count(*)": transaction.steps.length }]
      assert.deepEqual(yield* optimistic.execute(transaction, count), { rows })
    }
  }))
