import { expect, it, vi } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { Strength } from "../../../../../src/internal/member/transactions/reservationQueue.ts"
import { tick } from "../../../../../src/internal/member/transactions/turns.ts"
import type { Seat } from "../../../../../src/internal/member/transactions/waves/seat.ts"
import { WavePolicy } from "../../../../../src/internal/member/transactions/waves/wavePolicy.ts"
import { WaveTurn } from "../../../../../src/internal/member/transactions/waves/waveTurn.ts"
import { Conflict, describeStatement, waveFailed } from "../../../../../src/internal/statements/openTransaction.ts"
import { timedOut } from "../../../../../src/internal/statements/statementTimeout.ts"
import * as FakeMember from "./FakeMember.ts"
import { insert, requestOf, seatOf, settle, start } from "./FakeMember.ts"

/** Three seats whose inserts wait for the turn. */
const waiting = Effect.gen(function*() {
  const member = yield* FakeMember.make()
  const policy = new WavePolicy()
  const wave = new WaveTurn(member.host, policy, "wave")
  const seats = [seatOf("a"), seatOf("b"), seatOf("c")] as const
  const write = (seat: Seat, name: string, sql?: string) => start(wave.execute(seat, requestOf(name, sql)))
  for (const seat of seats) wave.add(seat)
  const inserts = yield* Effect.forEach(seats, (seat) => write(seat, seat.contention.name))
  const run = yield* start(wave.run)
  const [a, b, c] = seats
  const heat = vi.spyOn(member.host.turns.hot, "heat")
  const states = () => seats.map(({ state }) => state).join(" ")
  const ask = (seat: Seat) => start(wave.commit(seat))
  return { ...member, a, ask, b, c, heat, inserts, policy, run, seats, states, wave, write }
})

/** Three seats that have their keys. */
const running = Effect.tap(waiting, ({ calls, grant }) => Effect.map(grant, () => calls.length = 0))

const rejected = Effect.succeed({ rejection: { errcode: 19, message: "constraint" } })
const lost = Effect.fail(new Unknown({ position: undefined }))

/** Takes more steps than a fiber may without a yield. */
const longWork = Effect.replicateEffect(Effect.sync(() => {}), 3000, { discard: true })

it.effect("the seats write and commit in order and within the turn, even if the first uses up its time slice", () =>
  Effect.gen(function*() {
    const { a, ask, b, c, calls, commit, execute, grant, host, policy, seats, wave } = yield* waiting
    host.execute.mockImplementationOnce((...all) => Effect.andThen(longWork, execute(...all)))
    host.commit.mockImplementationOnce((...all) => Effect.andThen(longWork, commit(...all)))
    yield* grant
    expect(seats.map(({ contention }) => contention.lease)).toEqual([500, 500, 500])
    yield* Effect.forEach([b, a, c], ask)
    expect(calls).toEqual(["a", "a+b", "a+b+c", "commit a", "commit b", "commit c"])
    expect(seats.map(({ contention }) => contention.lease)).toEqual([undefined, undefined, undefined])
    expect([wave.holdsTurn, policy.size]).toEqual([false, 17])
    expect(host.alone.forget.mock.lastCall?.[0]).toBe(host.execute.mock.lastCall?.[0])
  }))

it.effect("a single seat gets the turn for itself", () =>
  Effect.gen(function*() {
    const { a, b, c, calls, grant, host, wave } = yield* waiting
    c.transaction.isRemote = true
    for (const seat of [a, b]) wave.leave(seat)
    yield* grant
    expect([calls, c.transaction.strength]).toEqual([["a alone", "b alone", "c alone"], Strength.advisory])
    expect(host.turns.heldBy("c")?.holder?.isRemote).toBe(true)
  }))

it.effect("the seats run alone if the reservation fails", () =>
  Effect.gen(function*() {
    const { calls, grant, hasReservation } = yield* waiting
    hasReservation.mockReturnValue(false)
    yield* grant
    expect(calls).toEqual(["a alone", "b alone", "c alone"])
  }))

it.effect("a wave stops waiting for the turn when its last seat is interrupted", () =>
  Effect.gen(function*() {
    const { inserts, run } = yield* waiting
    for (const each of inserts) {
      expect(run.pollUnsafe()).toBeUndefined()
      yield* Effect.andThen(Fiber.interrupt(each), settle)
    }
    expect(run.pollUnsafe()).toBeDefined()
  }))

it.effect("a ready seat waits one tick for the others, which continue alone when the turn is lost", () =>
  Effect.gen(function*() {
    const { a, ask, b, calls, heat, host, policy, states, write } = yield* running
    const flush = vi.spyOn(host.turns.heldBy("wave")!.chain, "flush").mockImplementation(() => void calls.push("flush"))
    yield* ask(a)
    expect(calls).toEqual([])
    yield* Effect.andThen(TestClock.adjust(tick), settle)
    // The turn flushes at each tick too.
    expect(calls.toSorted()).toEqual(["commit a", "flush", "flush"])
    flush.mockRestore()
    host.turns.leave("wave")
    yield* Effect.andThen(TestClock.adjust(tick), settle)
    expect([states(), policy.size]).toEqual(["Committing Alone Alone", 2])

    // The wave may be the cause of their conflicts, so those use up no retry.
    host.alone.execute.mockReturnValueOnce(Effect.fail(new Conflict("b"))).mockReturnValueOnce(lost)
    expect(yield* Effect.flip(Fiber.join(yield* write(b, "b2")))).toHaveProperty("statement", waveFailed)
    expect(yield* Effect.flip(Fiber.join(yield* write(b, "b2")))).toBeInstanceOf(Unknown)
    host.alone.commit.mockReturnValueOnce(Effect.succeed({ conflict: describeStatement(requestOf("b")) }))
    expect(yield* Fiber.join(yield* ask(b))).toEqual({ conflict: waveFailed })
    expect([b.contention.lease, heat.mock.calls]).toEqual([500, []])
  }))

it.effect("a seat that has not written in the wave gets its own conflicts", () =>
  Effect.gen(function*() {
    const { a, ask, host, wave, write } = yield* waiting
    wave.leave(a)
    host.alone.execute.mockReturnValue(Effect.fail(new Conflict("own")))
    host.alone.commit.mockReturnValue(Effect.succeed({ conflict: "own" }))
    expect(yield* Effect.flip(Fiber.join(yield* write(a, "a")))).toHaveProperty("statement", "own")
    expect(yield* Fiber.join(yield* ask(a))).toEqual({ conflict: "own" })
  }))

it.effect("a doomed seat reaches neither the database nor the log, and has no reservation to release", () =>
  Effect.gen(function*() {
    const { a, ask, b, c, calls, host, wave, write } = yield* running
    wave.leave(a)
    expect(yield* Effect.flip(Fiber.join(yield* write(b, "b2")))).toHaveProperty("statement", waveFailed)
    expect(yield* Effect.flip(wave.check(b, host.alone.check()))).toHaveProperty("statement", waveFailed)
    expect(yield* Fiber.join(yield* ask(c))).toEqual({ conflict: waveFailed })
    expect([calls, b.contention.lease, c.contention.lease]).toEqual([[], undefined, undefined])
  }))

it.effect.each(["query", "rejection", "check"])(
  "a %s runs alone after the earlier commits",
  (kind) =>
    Effect.gen(function*() {
      const { a, ask, b, calls, host, policy, states, wave, write } = yield* running
      host.execute.mockReturnValueOnce(rejected)
      if (kind === "check") yield* start(wave.check(b, host.alone.check()))
      else yield* write(b, "b2", kind === "query" ? "SELECT ?" : insert)
      expect(states()).toBe("Running Successor Doomed")
      yield* ask(a)
      expect(calls).toEqual(["commit a", kind === "check" ? "check" : "b2 alone"])
      expect([host.turns.heldBy("b") !== undefined, policy.admits(insert)]).toEqual([true, kind !== "query"])
    })
)

it.effect.each([
  { outcome: Effect.succeed({ rejection: timedOut(1) }), end: "rolled back" },
  { outcome: lost, end: "open" }
])(
  "a write that times out or fails dooms the later seats, and leaves its transaction $end",
  ({ end, outcome }) =>
    Effect.gen(function*() {
      const { b, host, states, write } = yield* running
      host.execute.mockReturnValueOnce(outcome)
      expect((yield* write(b, "b2")).pollUnsafe()).toEqual(yield* Effect.exit<unknown, unknown, never>(outcome))
      expect([states(), b.transaction.end]).toEqual(["Running Successor Doomed", end])
    })
)

it.effect.each(["commit", "check"])("a seat whose %s is interrupted leaves the wave", (kind) =>
  Effect.gen(function*() {
    const { ask, b, host, states, wave } = yield* running
    if (kind === "commit") yield* Fiber.interrupt(yield* ask(b))
    else yield* Fiber.interrupt(yield* start(wave.check(b, host.alone.check())))
    expect(states()).toBe("Running Alone Doomed")
  }))

it.effect("a write runs again if a later seat leaves meanwhile", () =>
  Effect.gen(function*() {
    const { a, c, calls, execute, host, wave, write } = yield* running
    host.execute.mockImplementationOnce((...all) => Effect.tap(execute(...all), Effect.sync(() => wave.leave(c))))
    yield* write(a, "a2")
    expect(calls).toEqual(["a+b+c+a2", "a+b+a2"])
  }))

it.effect("a late conflict of a seat that has asked to commit dooms no other", () =>
  Effect.gen(function*() {
    const { ask, b, host, states, write } = yield* running
    const isDone = Latch.makeUnsafe()
    host.execute.mockReturnValueOnce(Effect.andThen(isDone.await, Effect.fail(new Conflict("b"))))
    yield* Effect.all([write(b, "b2"), ask(b), isDone.open, settle])
    expect(states()).toBe("Running Ready Running")
  }))

const update = "UPDATE orders SET tag = ?"

it.effect.each([
  { cause: requestOf("b"), isHeated: true, isFit: true },
  { cause: requestOf("b2"), isHeated: true, isFit: false },
  { cause: requestOf("b3", update), isHeated: true, isFit: true },
  { cause: requestOf("unknown"), isHeated: false, isFit: true }
])(
  "a conflict of $cause.seed dooms every seat (the insert stays fit: $isFit)",
  ({ cause, isFit, isHeated }) =>
    Effect.gen(function*() {
      const { a, b, heat, host, policy, states, write } = yield* running
      yield* Effect.all([write(b, "b2"), write(b, "b3", update)])
      host.execute.mockReturnValueOnce(Effect.fail(new Conflict(describeStatement(cause))))
      yield* write(a, "a2")
      expect([states(), policy.admits(insert)]).toEqual(["Doomed Doomed Doomed", isFit])
      expect(heat.mock.calls).toEqual(isHeated ? [[requestOf("b")]] : [])
    })
)

it.effect.each([0, 5])(
  "a commit that conflicts after %i ms shrinks the next wave, and uses up no retry",
  (millis) =>
    Effect.gen(function*() {
      const { a, ask, b, c, heat, host, policy } = yield* running
      const reply = Effect.succeed({ conflict: describeStatement(requestOf("a")) })
      host.commit.mockReturnValueOnce(millis === 0 ? reply : Effect.delay(reply, millis))
      const [first] = yield* Effect.all([ask(a), ask(b), ask(c), TestClock.adjust(millis)])
      expect(yield* Fiber.join(first)).toEqual({ conflict: waveFailed })
      expect([policy.size, heat.mock.calls]).toEqual([2, [[requestOf("a")]]])
    })
)
