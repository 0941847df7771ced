import { expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Strength } from "../../../../../src/internal/member/transactions/reservationQueue.ts"
import { Waves } from "../../../../../src/internal/member/transactions/waves/waves.ts"
import { type Contention, Transaction } from "../../../../../src/internal/statements/backend.ts"
import { waveFailed } from "../../../../../src/internal/statements/openTransaction.ts"
import * as FakeMember from "./FakeMember.ts"
import { requestOf, seatOf, settle, start } from "./FakeMember.ts"

const make = Effect.gen(function*() {
  const member = yield* FakeMember.make()
  const fibers: Array<Fiber.Fiber<void>> = []
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const waves = new Waves(member.host, "wave", (run) => fibers[fibers.push(fork(run)) - 1]!)
  yield* Effect.addFinalizer(() => Fiber.interruptAll(fibers))
  const { backend } = waves
  const join = (name: string, transaction = seatOf(name).transaction, sql?: string) =>
    Effect.as(start(backend.execute(transaction, requestOf(name, sql))), transaction)
  return { ...member, backend, fibers, join, waves }
})

const having = (changes: Partial<Transaction>, contention?: Partial<Contention>) =>
  Object.assign(seatOf("a", contention).transaction, changes)

const read = requestOf("read", "SELECT ?")

it.effect.each<[string, Transaction, string?]>([
  ["has no name", new Transaction(false)],
  ["does not take turns", having({}, { takesTurns: undefined })],
  ["has had a conflict", having({}, { conflicts: 1 })],
  ["starts reserved", having({}, { startsReserved: true })],
  ["has had a reservation", having({ strength: Strength.advisory })],
  ["ignores foreign keys", having({ ignoresForeignKeys: true })],
  ["was sent again", having({ isResent: true })],
  ["has written", having({ steps: [requestOf("write"), read] })],
  ["updates", having({}), "UPDATE orders SET tag = ?"],
  ["inserts what it reads", having({}), "INSERT INTO orders (tag) VALUES ((SELECT max(tag) + ? FROM orders))"]
])("a transaction that %s joins no wave", ([, transaction, sql]) =>
  Effect.gen(function*() {
    const { calls, fibers, join } = yield* make
    yield* join("a", transaction, sql)
    expect([calls, fibers]).toEqual([["a alone"], []])
  }))

it.effect("no wave forms without turns, or for an insert that is not contended or is unfit", () =>
  Effect.gen(function*() {
    const { calls, fibers, grant, host, isHot, join } = yield* make
    host.allowsTurns.mockReturnValueOnce(false)
    yield* join("a")
    isHot.mockReturnValueOnce(false)
    yield* join("b")
    const [c] = yield* Effect.all([join("c"), join("d"), grant])
    yield* Effect.all([join("query", c, "SELECT ?"), join("e")])
    expect([calls, fibers.length]).toEqual([["a alone", "b alone", "c", "c+d", "query alone", "e alone"], 1])
  }))

it.effect("a transaction that has only read joins, and its check and commit go through the wave", () =>
  Effect.gen(function*() {
    const { backend, calls, grant, join, waves } = yield* make
    const [a, b] = yield* Effect.all([join("a", having({ steps: [read] })), join("b")])
    expect(waves.holdsTurn("a")).toBe(false)
    yield* grant
    expect([waves.holdsTurn("a"), waves.holdsTurn("other")]).toEqual([true, false])
    yield* Effect.all([start(backend.check(b, {})), start(backend.commit(a))])
    expect(calls).toEqual(["a", "a+b", "commit a", "check"])
  }))

it.effect("a wave takes no seat once it is full, or has its turn", () =>
  Effect.gen(function*() {
    const full = yield* make
    for (let count = 1; count <= 17; count++) {
      yield* full.join(`${count}`)
      expect(full.fibers.length).toBe(count <= 16 ? 1 : 2)
    }
    const { fibers, grant, join, waves } = yield* make
    yield* Effect.all([join("a"), join("b"), grant, join("late")])
    expect([fibers.length, waves.holdsTurn("late")]).toEqual([2, false])
  }))

it.effect.each(["release b", "unreserve b", "commit alone"])(
  "a transaction that ends or is sent again gives up its seat: %s",
  (call) =>
    Effect.gen(function*() {
      const { backend, calls, grant, join, waves } = yield* make
      const [, , c] = yield* Effect.all([join("a"), join("b"), join("c"), grant])
      const { contention, transaction: copy } = seatOf("b")
      if (call === "release b") yield* backend.release!(contention)
      else if (call === "unreserve b") yield* backend.unreserve!("b")
      else yield* backend.commit(copy)
      expect([calls.at(-1), waves.holdsTurn("b")]).toEqual([call, false])
      expect((yield* start(backend.commit(c))).pollUnsafe()).toHaveProperty("value", { conflict: waveFailed })
    })
)

it.effect("the end of a wave leaves the seat that one of its names has in the next wave", () =>
  Effect.gen(function*() {
    const { backend, grant, join, waves } = yield* make
    const [a] = yield* Effect.all([join("a"), join("b"), grant, join("b"), join("c")])
    yield* start(backend.commit(a))
    expect([waves.holdsTurn("b"), waves.holdsTurn("c")]).toEqual([true, true])
  }))

it.effect("no transaction waits for a wave on a member that has stopped", () =>
  Effect.gen(function*() {
    const { calls, fibers, host, join } = yield* make
    yield* Effect.all([join("a"), Effect.suspend(() => Fiber.interruptAll(fibers)), settle])
    const { backend } = new Waves(host, "stopped", () => Effect.runFork(Effect.interrupt))
    for (const name of ["b", "c"]) yield* start(backend.execute(seatOf(name).transaction, requestOf(name)))
    expect(calls).toEqual(["a alone", "b alone", "c alone"])
  }))
