import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Polling from "effect-raft/shared/Polling"
import { TestClock } from "effect/testing"

/** Starts a poll, and returns the times of its rounds. */
const roundsOf = Effect.fnUntraced(function*(interval: number) {
  const times: Array<number> = []
  yield* Effect.forkChild(Polling.every(interval, Effect.map(Clock.currentTimeMillis, (now) => times.push(now))))
  return times
})

it.effect("skips to the end of a long adjustment, and then keeps its interval", () =>
  Effect.gen(function*() {
    const [times, date] = [yield* roundsOf(1000), Date.UTC(2027, 0, 1)]
    yield* TestClock.setTime(date)
    yield* TestClock.adjust(2000)
    assert.deepStrictEqual(times.slice(99), [100_000, date, date + 1000, date + 2000])
  }))

it.effect("skips no round of many short adjustments", () =>
  Effect.gen(function*() {
    const times = yield* roundsOf(1000)
    yield* Effect.replicateEffect(TestClock.adjust(10_000), 30)
    assert.lengthOf(times, 300)
  }))

it.effect("runs a rare poll on time beside a frequent one", () =>
  Effect.gen(function*() {
    yield* roundsOf(1)
    const times = yield* roundsOf(1000)
    yield* TestClock.adjust(2500)
    assert.deepStrictEqual(times, [1000, 2000])
  }))
