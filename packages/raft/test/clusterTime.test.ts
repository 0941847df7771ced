/** Tests the clock that leases use: it must never run faster than time itself. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { ClusterTime } from "../src/internal/commands/time/clusterTime.ts"
import * as SetClock from "./SetClock.ts"

/** A node that has just applied an entry with the time 1000, half a second after its start. */
const make = Effect.gen(function*() {
  const time = new ClusterTime(yield* SetClock.setBack)
  yield* TestClock.adjust(500)
  time.advance(1000)
  return time
})

describe("the clock of the cluster", () => {
  it.effect("begins with its first leader", () =>
    Effect.gen(function*() {
      const time = new ClusterTime(yield* SetClock.setBack)
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 50 }), 0)
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 50)
    }))

  it.effect("runs on while one node leads, however long its commands take to be applied", () =>
    Effect.gen(function*() {
      const time = yield* make
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 1050)
      yield* TestClock.adjust(30)
      time.advance(1050)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 1080)
    }))

  it.effect("leaves out the time without a leader, and begins no earlier than the last time in the log", () =>
    Effect.gen(function*() {
      const time = yield* make
      yield* TestClock.adjust(300)
      assert.strictEqual(time.now({ term: 1, silence: 200 }), 1100)

      // The node has applied the last entries long after it heard the leader.
      assert.strictEqual((yield* make).now({ term: 2, silence: 5000 }), 1000)
    }))

  it.effect("goes on if the same node wins again, although it has heard no other leader for long", () =>
    Effect.gen(function*() {
      const time = yield* make
      yield* TestClock.adjust(300)
      assert.strictEqual(time.now({ term: 1, silence: 200 }), 1100)
      yield* TestClock.adjust(50_000)
      assert.strictEqual(time.now({ term: 1, silence: 50_200 }), 51_100)
      assert.isUndefined(time.now({ term: undefined, silence: 50_200 }))
      yield* TestClock.adjust(700)
      assert.strictEqual(time.now({ term: 3, silence: 50_900 }), 51_100)
    }))

  it.effect("goes by the log if another node has led meanwhile, or leases of that time would end early", () =>
    Effect.gen(function*() {
      const time = yield* make
      time.now({ term: 1, silence: 0 })
      yield* TestClock.adjust(50_000)
      assert.strictEqual(time.now({ term: 1, silence: 50_000 }), 51_000)
      yield* TestClock.adjust(1000)
      time.advance(1500)
      yield* TestClock.adjust(20)
      assert.strictEqual(time.now({ term: 3, silence: 10 }), 1510)
    }))
})
