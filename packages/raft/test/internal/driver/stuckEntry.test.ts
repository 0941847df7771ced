/** The alarm for a slow entry, across restarts. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { Alarms } from "../../../src/internal/alarms/alarms.ts"
import { OperatorStore } from "../../../src/internal/alarms/operatorStore.ts"
import * as StuckEntry from "../../../src/internal/driver/stuckEntry.ts"

it.effect("a slow entry's time adds up over restarts, and its alarm is logged as a warning", () => {
  const levels: Array<string> = []
  const record = new OperatorStore({ storage: {}, kept: undefined })
  const isStuckAfter = Effect.fnUntraced(function*(index: number, millis: number) {
    const alarms = new Alarms({ record, clock: yield* Clock.Clock, id: "n1" })
    const entry = {
      position: { term: 1, index },
      description: "",
      isStuck: false,
      isStuckAfter: (age: number) => age >= 8000,
      mayFinish: true
    }
    const monitor = yield* Effect.forkChild(StuckEntry.run({
      stuck: { current: () => entry, skipCommand: () => new Uint8Array(), lookAhead: () => {} },
      alarms,
      record,
      storage: { read: () => Effect.never },
      tail: { read: () => undefined, start: 0 },
      commit: () => index,
      snapshot: () => 0,
      commandsIn: () => []
    }))
    yield* Effect.andThen(TestClock.adjust(millis), Fiber.interrupt(monitor))
    return alarms.all.length > 0
  })
  return Effect.gen(function*() {
    assert.isFalse(yield* isStuckAfter(5, 5000))
    assert.isTrue(yield* isStuckAfter(5, 5000))
    assert.isFalse(yield* isStuckAfter(4, 1000))
    assert.isTrue(yield* isStuckAfter(5, 500))
    assert.isFalse(yield* isStuckAfter(6, 5000))
    assert.deepStrictEqual(levels, ["Warn", "Warn"])
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ logLevel }) => levels.push(logLevel))])))
})

it.effect("an idle node is polled rarely, and still reports a stuck entry", () =>
  Effect.gen(function*() {
    const record = new OperatorStore({ storage: {}, kept: undefined })
    const alarms = new Alarms({ record, clock: yield* Clock.Clock, id: "n1" })
    let [calls, isStuck] = [0, false]
    const current = () => {
      calls++
      return isStuck ? { position: { term: 1, index: 1 }, description: "", isStuck } : undefined
    }
    yield* Effect.forkChild(StuckEntry.run({
      stuck: { current, skipCommand: () => new Uint8Array(), lookAhead: () => {} },
      alarms,
      record,
      storage: { read: () => Effect.never },
      tail: { read: () => undefined, start: 0 },
      commit: () => 1,
      snapshot: () => 0,
      commandsIn: () => []
    }))
    yield* TestClock.adjust("2 minutes")
    calls = 0
    yield* TestClock.adjust("1 minute")
    assert.isAtMost(calls, 24)
    isStuck = true
    yield* TestClock.adjust("5 seconds")
    assert.lengthOf(alarms.all, 1)
  }).pipe(Effect.provide(Logger.layer([]))))
