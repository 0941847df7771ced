/** When a member gives up its database. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { RaftStatus } from "effect-raft/Raft"
import { TestClock } from "effect/testing"
import * as DiscardDiverged from "../src/internal/divergence/discardDiverged.ts"

it.effect.each<[string, string, string, number, boolean]>([
  ["it differs from a majority", "state", "n1", 0, true],
  ["another member differs", "state", "n2", 0, false],
  ["only one is like none of the others", "state", "n1, n2", 0, false],
  ["it has found that before this start", "state", "n1", -1, false],
  ["its disk has a fault", "disk", "n1", 0, false]
])("a member may have to give up its database: %s", ([, kind, about, since, givesUp]) =>
  Effect.gen(function*() {
    let [looks, hasGivenUp] = [0, false]
    const members = ["n1", "n2", "n3"].map((id) => ({ id }))
    const alarm = { kind, about, since }
    const status = Effect.sync(() => ({ id: "n1", members, alarms: looks++ > 0 ? [alarm] : [] }) as never as RaftStatus)
    const giveUp = Effect.sync(() => void (hasGivenUp = true))
    yield* Effect.forkChild(DiscardDiverged.watch({ status }, giveUp), { startImmediately: true })
    yield* TestClock.adjust("1 minute")
    assert.strictEqual(hasGivenUp, givesUp)
  }))

it.effect.each([true, false])(
  "a member that is stopped looks at its alarms once more: one is new: %s",
  (isNew) =>
    Effect.gen(function*() {
      let hasGivenUp = false
      const alarms: Array<unknown> = []
      const status = Effect.succeed({ id: "n1", members: [{}, {}, {}], alarms } as never as RaftStatus)
      const giveUp = Effect.sync(() => void (hasGivenUp = true))
      const watching = yield* Effect.forkChild(DiscardDiverged.watch({ status }, giveUp), { startImmediately: true })
      if (isNew) alarms.push({ kind: "state", about: "n1", since: 0 })
      yield* Fiber.interrupt(watching)
      assert.strictEqual(hasGivenUp, isNew)
    })
)
