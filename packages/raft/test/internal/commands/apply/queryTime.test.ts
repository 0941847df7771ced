import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import type { State } from "../../../../src/engine/data/State.ts"
import { QueryTime } from "../../../../src/internal/commands/apply/queryTime.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import * as Nodes from "../../../fixtures/Nodes.ts"
import * as SetClock from "../../../fixtures/SetClock.ts"

class Seats extends Replicated.Service<Seats>()("app/Seats", {
  state: Schema.Finite,
  commands: { Hold: Replicated.command({ payload: { millis: Schema.Finite }, success: Schema.Finite }) },
  queries: { Left: Replicated.query({ success: Schema.Finite }) }
}) {
  static readonly layer = Seats.toLayer(0, {
    Hold: (_, { millis }, __, now) => [now + millis, now],
    Left: (until, _, __, now) => until - now
  })
}

it.effect("a query reports the remaining time on each node, even without writes", () =>
  Effect.gen(function*() {
    const { start } = yield* TypedCluster.make()
    const nodes = yield* Effect.forEach(TypedCluster.ids, (id) => start(id, Seats.layer))
    const seats = nodes.map((services) => Context.get(services, Seats))
    const { Hold } = seats[0] ?? assert.fail("the node is not running")
    yield* settle(Hold({ millis: 60_000 }))
    for (const elapsed of [0, 3000, 6000]) {
      for (const { Left } of seats) assert.approximately(yield* settle(Left()), 60_000 - elapsed, 100)
      yield* TestClock.adjust(3000)
    }
    // The next command continues from that time.
    assert.isAtLeast(yield* settle(Hold({ millis: 0 })), 9000)
  }))

/** The state of a node with the given leader. */
const stateOf = (leader: string | undefined, hasClock = true): State => {
  const membership = { ...Nodes.membership(["n1"]), ...(hasClock && { format: 1 }) }
  return { ...Nodes.node({ membership }), leader }
}

describe("query time", () => {
  const make = Effect.gen(function*() {
    const sessionTable = { now: 0 }
    const time = new QueryTime(yield* SetClock.setBack, sessionTable)
    const apply = (now: number) => {
      sessionTable.now = now
      time.advance()
    }
    return { time, apply }
  })

  it.effect("starts at 0 once all members run a version with cluster time", () =>
    Effect.gen(function*() {
      const { time } = yield* make
      time.onIteration(stateOf("n1", false))
      yield* TestClock.adjust(500)
      assert.strictEqual(time.now, 0)
      time.onIteration(stateOf("n1"))
      yield* TestClock.adjust(20)
      assert.strictEqual(time.now, 20)
    }))

  it.effect("excludes time without a leader, including before the first election", () =>
    Effect.gen(function*() {
      const { apply, time } = yield* make
      apply(1000)
      yield* TestClock.adjust(500)
      assert.strictEqual(time.now, 1000)
      time.onIteration(stateOf("n1"))
      yield* TestClock.adjust(50)
      assert.strictEqual(time.now, 1050)
      time.onIteration(stateOf(undefined))
      yield* TestClock.adjust(5000)
      assert.strictEqual(time.now, 1050)
      time.onIteration(stateOf("n2"))
      time.onIteration(stateOf("n2"))
      yield* TestClock.adjust(7)
      assert.strictEqual(time.now, 1057)
    }))

  it.effect("never goes backwards, even if the leader sends an earlier time", () =>
    Effect.gen(function*() {
      const { apply, time } = yield* make
      time.onIteration(stateOf("n1"))
      apply(1000)
      yield* TestClock.adjust(100)
      assert.strictEqual(time.now, 1100)
      apply(1080)
      assert.strictEqual(time.now, 1100)
      yield* TestClock.adjust(30)
      assert.strictEqual(time.now, 1110)
    }))

  it.effect("does not advance past the next timed change", () =>
    Effect.gen(function*() {
      const { apply, time } = yield* make
      time.onIteration(stateOf("n1"))
      apply(1000)
      time.setDue(1200.5)
      yield* TestClock.adjust(500)
      assert.strictEqual(time.now, 1200)
      apply(1201)
      time.setDue(Number.POSITIVE_INFINITY)
      yield* TestClock.adjust(9)
      assert.strictEqual(time.now, 1210)
    }))
})
