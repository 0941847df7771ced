/** When the transactions of one member get and lose a turn. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { ReservationQueue, Strength } from "../../../../src/internal/member/transactions/reservationQueue.ts"
import { Turns } from "../../../../src/internal/member/transactions/turns.ts"

const { advisory, exclusive } = Strength
const lease = 3000

const unused = () => Effect.die("these transactions run no statement")
const backend = {
  catchUp: unused,
  read: unused,
  execute: unused,
  check: unused,
  forget: unused,
  commit: unused,
  view: unused
}

const start = Effect.gen(function*() {
  const queue = new ReservationQueue(yield* Clock.Clock)
  const turns = new Turns(queue, backend, {
    acquire: (name, strength) =>
      Effect.sync(() => queue.apply({ action: "reserve", name, lease, isAdvisory: strength === advisory }, 0)),
    renew: unused,
    send: (action, name) => Effect.sync(() => queue.apply({ action, name, lease }, 0))
  })
  const running = yield* Effect.forkChild(turns.run("n1"))
  const take = (name: string, strength: Strength) =>
    Effect.tap(Effect.forkChild(turns.take(name, strength, false)), TestClock.adjust(1))
  const holdersAfter = (millis: number) =>
    Effect.map(TestClock.adjust(millis), () => ["a", "b"].filter((name) => turns.heldBy(name) !== undefined).join())
  return { holdersAfter, stop: Fiber.interrupt(running), take, turns }
})

it.effect("an idle holder that needs no guarantee yields to a transaction that needs one", () =>
  Effect.gen(function*() {
    const { holdersAfter, take } = yield* start
    yield* Effect.all([take("a", advisory), take("b", exclusive)])
    assert.deepStrictEqual([yield* holdersAfter(90), yield* holdersAfter(60)], ["a", "b"])
  }))

it.effect("a busy holder that needs no guarantee keeps its turn for one second", () =>
  Effect.gen(function*() {
    const { holdersAfter, take, turns } = yield* start
    yield* Effect.andThen(take("a", advisory), Effect.forkChild(turns.use("a", () => Effect.never)))
    assert.deepStrictEqual([yield* holdersAfter(950), yield* holdersAfter(100)], ["a", ""])
  }))

it.effect("a holder that needs a guarantee keeps its turn until its lease expires", () =>
  Effect.gen(function*() {
    const { holdersAfter, take } = yield* start
    yield* Effect.all([take("a", exclusive), take("b", exclusive)])
    assert.deepStrictEqual([yield* holdersAfter(lease - 100), yield* holdersAfter(200)], ["a", "b"])
  }))

it.effect("a holder that asks for a guarantee gets a stronger turn", () =>
  Effect.gen(function*() {
    const { take, turns } = yield* start
    yield* Effect.all([take("a", advisory), take("a", exclusive), TestClock.adjust(1)])
    assert.strictEqual(turns.heldBy("a")?.strength, exclusive)
  }))

it.effect("a turn admits no new transaction after its first tick, so that other members get theirs", () =>
  Effect.gen(function*() {
    const { holdersAfter, take, turns } = yield* start
    yield* Effect.all([take("a", exclusive), take("b", exclusive), TestClock.adjust(30)])
    const first = turns.heldBy("a")
    turns.leave("a")
    assert.strictEqual(yield* holdersAfter(1), "b")
    assert.notStrictEqual(turns.heldBy("b")?.name, first?.name)
  }))

it.effect("no transaction waits after a shutdown", () =>
  Effect.gen(function*() {
    const { stop, take } = yield* start
    const waiting = yield* Effect.andThen(take("a", exclusive), take("b", exclusive))
    const late = yield* Effect.andThen(stop, take("c", exclusive))
    for (const fiber of [waiting, late]) assert.isDefined(fiber.pollUnsafe())
  }))
