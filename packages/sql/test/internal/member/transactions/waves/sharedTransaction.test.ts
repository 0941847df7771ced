import { expect, it, vi } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { Seat } from "../../../../../src/internal/member/transactions/waves/seat.ts"
import { SharedTransaction } from "../../../../../src/internal/member/transactions/waves/sharedTransaction.ts"
import type { Backend, Transaction } from "../../../../../src/internal/statements/backend.ts"
import { Conflict } from "../../../../../src/internal/statements/openTransaction.ts"
import { sizeOf, sizeOfAll } from "../../../../../src/internal/statements/protocol/commandCodec.ts"
import type { Request } from "../../../../../src/internal/statements/protocol/statement.ts"
import { timedOut } from "../../../../../src/internal/statements/statementTimeout.ts"
import { requestOf, seatOf, start } from "./FakeMember.ts"

const holder = { name: "wave", conflicts: 0 }

/** Every statement that succeeds costs 3 milliseconds. */
const make = () => {
  const [a, b] = [seatOf("a"), seatOf("b")]
  const forgotten: Array<Transaction> = []
  const execute = vi.fn<Backend["execute"]>((transaction, request) => {
    transaction.steps.push(request)
    transaction.replayCost += 3
    return Effect.succeed({ rows: [] })
  })
  const forget = (transaction: Transaction) => Effect.sync(() => void forgotten.push(transaction))
  const shared = new SharedTransaction({ execute, forget }, holder)
  const run = (seat: Seat, request: Request) => shared.execute([a, b], seat, request)
  return { a, b, execute, forgotten, latest: () => execute.mock.lastCall?.[0], run, shared }
}

it.effect("a write becomes a step of its seat, whose commit every member must then validate", () =>
  Effect.gen(function*() {
    const { a, b, forgotten, run } = make()
    const [read, write] = [requestOf("read", "SELECT ?"), requestOf("b")]
    b.transaction.steps.push(read)
    Object.assign(b.transaction, { base: 7, isFinal: true, size: 10, replayCost: 1 })
    yield* run(a, requestOf("a"))
    yield* run(b, write)
    expect(b.transaction).toMatchObject({ base: 0, isFinal: false, size: 10 + sizeOf(write), replayCost: 4 })
    expect([b.writes, b.transaction.executed, b.transaction.steps]).toEqual([[write], [write], [read, write]])
    expect(a.transaction.replayCost).toBe(3)
    expect(forgotten).toEqual([a.transaction, b.transaction])
  }))

it.effect("a reset starts again without the successor's writes, and the old transaction is forgotten once", () =>
  Effect.gen(function*() {
    const { a, b, forgotten, latest, run, shared } = make()
    const [first, second] = [requestOf("a1"), requestOf("a2")]
    yield* run(a, first)
    yield* run(b, requestOf("b"))
    const old = latest()
    for (const state of ["Running", "Successor"] as const) Seat.move([b], state)
    shared.reset()
    shared.reset()
    yield* run(a, second)
    expect(latest()).toMatchObject({ steps: [first, second], size: sizeOfAll([first]), replayCost: 6 })
    expect(latest()).toMatchObject({ contention: holder, ignoresForeignKeys: false })
    expect(a.transaction.replayCost).toBe(6)
    forgotten.length = 0
    yield* Effect.andThen(shared.forgetOutdated, shared.forgetOutdated)
    expect(forgotten).toEqual([old])
  }))

it.effect.each<Partial<Request>>([{ seed: "other" }, { sql: "DELETE FROM orders" }, { params: ["other"] }])(
  "a seat does not get the step of a concurrent write that differs only in %j",
  (difference) =>
    Effect.gen(function*() {
      const { a, execute, run } = make()
      const request = requestOf("a")
      execute.mockImplementation(({ steps }) => {
        steps.push(request, { ...request, ...difference })
        return Effect.succeed({ rows: [] })
      })
      yield* run(a, request)
      expect(a.writes).toEqual([request])
    })
)

const conflict = new Conflict("a")
const lost = new Unknown({ position: undefined })
const [rejected, timeout] = [{ rejection: { errcode: 19, message: "constraint" } }, { rejection: timedOut(1) }]

it.effect.each<[string, boolean, ReturnType<Backend["execute"]>, Exit.Exit<unknown, unknown>]>([
  ["a rejection", false, Effect.succeed(rejected), Exit.succeed(rejected)],
  ["a conflict", false, Effect.fail(conflict), Exit.succeed(conflict)],
  ["a failure", false, Effect.fail(lost), Exit.fail(lost)],
  ["a result", true, Effect.succeed({ rows: [] }), Exit.succeed("Outdated")],
  ["a rejection", true, Effect.succeed(rejected), Exit.succeed("Outdated")],
  ["a conflict", true, Effect.fail(conflict), Exit.succeed("Outdated")],
  ["a timeout", true, Effect.succeed(timeout), Exit.succeed(timeout)]
])("%s leaves no step (a seat has left meanwhile: %s)", ([, isReset, outcome, expected]) =>
  Effect.gen(function*() {
    const { a, execute, forgotten, latest, run, shared } = make()
    const isDone = Latch.makeUnsafe()
    execute.mockReturnValue(Effect.andThen(isDone.await, outcome))
    const running = yield* start(run(a, requestOf("a")))
    if (isReset) shared.reset()
    yield* isDone.open
    const exit = yield* Fiber.await(running)
    expect([exit, a.writes]).toEqual([expected, []])
    expect(forgotten).toEqual(Exit.isSuccess(exit) && exit.value === "Outdated" ? [latest()] : [])
  }))
