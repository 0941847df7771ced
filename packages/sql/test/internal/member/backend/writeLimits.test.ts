import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber } from "effect"
import { RaftConfig } from "effect-raft"
import { Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { ClientTransaction } from "../../../../src/internal/client/transactions/clientTransaction.ts"
import { withLimits } from "../../../../src/internal/member/backend/writeLimits.ts"
import { TransactionCache } from "../../../../src/internal/member/remote/transactionCache.ts"
import { type Backend, type Failure, Transaction } from "../../../../src/internal/statements/backend.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../../OneDatabase.ts"

const timeout = new Unknown({ position: undefined, reason: "timeout" })

const remote = () => new TransactionCache("n1", () => Effect.void).take({ base: 0, ignoresForeignKeys: false }, [])!

/** The backend records each write that reaches it, and holds it until `end` completes. */
const make = (limits: Partial<RaftConfig.Options> = {}) => {
  const started: Array<string | undefined> = []
  const end = Deferred.makeUnsafe<void, Failure>()
  const hold = (sql?: string) =>
    Effect.andThen(
      Effect.sync(() => started.push(sql)),
      sql === "impatient" ? Effect.delay(Effect.fail(timeout), 50) : Deferred.await(end)
    )
  const unused = () => Effect.die("unused")
  const inner: Backend = {
    catchUp: unused,
    check: unused,
    forget: unused,
    read: unused,
    view: unused,
    execute: (_, { sql }) => Effect.as(hold(sql), { rows: [] }),
    commit: ({ steps }) => Effect.as(hold(steps[0]?.sql), { resultSets: [] })
  }
  const backend = withLimits(inner, { ...RaftConfig.defaults, ...limits }, (name) => name === "reserved")
  const write = (sql: string) => fork(backend.commit(command(request(sql))))
  return { backend, end, started, write, finish: Deferred.succeed(end, undefined) }
}

const fork = <A, E extends object>(effect: Effect.Effect<A, E>) =>
  Effect.forkChild(
    Effect.match(effect, { onSuccess: () => "ok", onFailure: (error) => "_tag" in error && error._tag }),
    { startImmediately: true }
  )

const numbers = (length: number) => Array.from({ length }, (_, number) => String(number))

it.effect.each(
  [
    ["long SQL", command(request("x".repeat(1000)))],
    ["multi-byte text", command({ ...request("x"), params: ["€".repeat(10_000)] })],
    ["many numbers", command({ ...request("x"), params: numbers(1000).map(BigInt) })],
    ["many statements", command(...numbers(1000).map((sql) => request(sql)))]
  ] as const
)("a command with %s starts only if its encoding fits", ([, large]) =>
  Effect.gen(function*() {
    const { length } = encodeV2(large)
    for (const maxCommandBytes of [100, length - 1, length]) {
      const { backend, finish, started } = make({ maxCommandBytes })
      yield* finish
      const isRejected = JSON.stringify(yield* backend.commit(large)).includes(`which is ${maxCommandBytes}`)
      assert.deepStrictEqual([isRejected, started.length], maxCommandBytes < length ? [true, 0] : [false, 1])
    }
  }))

it.effect("an oversized batch in a transaction runs none of its statements", () =>
  Effect.gen(function*() {
    const { backend, finish, started } = make({ maxCommandBytes: 100 })
    yield* finish
    const batch = new ClientTransaction(backend, new Transaction(false)).executeAll(numbers(99).map((n) => request(n)))
    assert.include((yield* Effect.flip(batch)).message, "100 bytes")
    assert.isEmpty(started)
  }))

it.effect("writes above maxRequests fail immediately, and the others start in order, 1024 at a time", () =>
  Effect.gen(function*() {
    const { finish, started, write } = make()
    const fibers = yield* Effect.forEach(numbers(16_384), write)
    assert.strictEqual(yield* Fiber.join(yield* write("late")), "Busy")
    assert.lengthOf(started, 1024)
    yield* finish
    yield* Effect.forEach(fibers, Fiber.join)
    assert.deepStrictEqual(started, numbers(16_384))
  }))

it.effect("writes and remote statements share maxRequestBytes, and an interrupted write frees its share", () =>
  Effect.gen(function*() {
    const { backend, finish, started, write } = make()
    const large = "x".repeat(2 ** 20)
    const execute = fork(backend.execute(remote(), request(large)))
    const fibers = yield* Effect.forEach(numbers(16), () => write(large))
    assert.strictEqual(yield* Fiber.join(yield* execute), "Busy")
    yield* Fiber.interrupt(fibers[15]!)
    const admitted = yield* execute
    assert.lengthOf(started, 4)
    yield* finish
    assert.strictEqual(yield* Fiber.join(admitted), "ok")
    assert.lengthOf(started, 16)
  }))

it.effect("a transaction with a reservation passes the writes that wait for it", () =>
  Effect.gen(function*() {
    const { backend, started, write } = make({ maxRequests: 1 })
    yield* write("waits")
    // After a conflict or a failover, a member knows only the name.
    const reserved = Object.assign(remote(), { contention: { name: "reserved", conflicts: 0 } })
    yield* fork(backend.execute(reserved, request("reserved")))
    yield* fork(backend.commit(reserved))
    assert.lengthOf(started, 3)
  }))

it.effect("in an outage, a waiting write fails as not written", () =>
  Effect.gen(function*() {
    const { end, started, write } = make()
    const fibers = yield* Effect.forEach(numbers(1025), write)
    yield* TestClock.adjust(RaftConfig.defaults.requestTimeout)
    yield* Deferred.fail(end, timeout)
    assert.deepStrictEqual(yield* Effect.forEach(fibers.slice(-2), Fiber.join), ["Unknown", "Busy"])
    assert.lengthOf(started, 1024)
  }))

it.effect("one caller's short timeout fails no waiting write", () =>
  Effect.gen(function*() {
    const { finish, write } = make()
    const fibers = yield* Effect.forEach(["impatient", ...numbers(1030)], write)
    yield* Effect.andThen(TestClock.adjust(50), finish)
    assert.deepStrictEqual((yield* Effect.forEach(fibers, Fiber.join)).filter((each) => each !== "ok"), ["Unknown"])
  }))

it.effect("local transactions wait beyond maxRequestBytes, and their commits go first", () =>
  Effect.gen(function*() {
    const { backend, finish, started, write } = make()
    const large = request("x".repeat(2 ** 20))
    const fibers = yield* Effect.forEach(numbers(40), () => fork(backend.execute(new Transaction(false), large)))
    fibers.push(yield* write("small"), yield* fork(backend.commit(new Transaction(false))))
    assert.lengthOf(started, 5)
    yield* finish
    assert.deepStrictEqual(new Set(yield* Effect.forEach(fibers, Fiber.join)), new Set(["ok"]))
  }))
