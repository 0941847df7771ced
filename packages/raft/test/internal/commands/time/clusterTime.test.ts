/** Tests the cluster clock that leases use: it must never run faster than real time. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { ClusterTime } from "../../../../src/internal/commands/time/clusterTime.ts"
import * as SetClock from "../../../fixtures/SetClock.ts"

/** A node that has just applied an entry with timestamp 1000, half a second after starting. */
const make = Effect.gen(function*() {
  const time = new ClusterTime(yield* SetClock.setBack)
  yield* TestClock.adjust(500)
  time.advance(1000)
  return time
})

describe("the cluster clock", () => {
  it.effect("starts with the first leader", () =>
    Effect.gen(function*() {
      const time = new ClusterTime(yield* SetClock.setBack)
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 50 }), 0)
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 50)
    }))

  it.effect("keeps running under one leader, however long its commands take to apply", () =>
    Effect.gen(function*() {
      const time = yield* make
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 1050)
      yield* TestClock.adjust(30)
      time.advance(1050)
      assert.strictEqual(time.now({ term: 1, silence: 0 }), 1080)
    }))

  it.effect("excludes time without a leader, and resumes no earlier than the last timestamp in the log", () =>
    Effect.gen(function*() {
      const time = yield* make
      yield* TestClock.adjust(300)
      assert.strictEqual(time.now({ term: 1, silence: 200 }), 1100)

      // The node applied the last entries long after its last contact with the leader.
      assert.strictEqual((yield* make).now({ term: 2, silence: 5000 }), 1000)
    }))

  it.effect("continues if the same node is re-elected, despite a long time without contact from another leader", () =>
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

  it.effect("resumes from the log if another node led in between, so that its leases do not expire early", () =>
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
