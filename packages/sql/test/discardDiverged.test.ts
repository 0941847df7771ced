/** The conditions under which a member discards its database. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { RaftStatus } from "effect-raft/Raft"
import { TestClock } from "effect/testing"
import * as DiscardDiverged from "../src/internal/divergence/discardDiverged.ts"

it.effect.each<[string, string, string, number, boolean]>([
  ["it has diverged from the majority", "state", "n1", 0, true],
  ["another member has diverged", "state", "n2", 0, false],
  ["no majority agrees", "state", "n1, n2", 0, false],
  ["the alarm predates this startup", "state", "n1", -1, false],
  ["the alarm is a disk alarm", "disk", "n1", 0, false]
])(
  "a member discards its database only for its own new divergence: %s",
  ([, kind, about, since, shouldDiscard]) =>
    Effect.gen(function*() {
      let [polls, isMarked] = [0, false]
      const members = ["n1", "n2", "n3"].map((id) => ({ id }))
      const alarm = { kind, about, since }
      const status = Effect.sync(() =>
        ({ id: "n1", members, alarms: polls++ > 0 ? [alarm] : [] }) as never as RaftStatus
      )
      const markForDiscard = Effect.sync(() => void (isMarked = true))
      yield* Effect.forkChild(DiscardDiverged.watch({ status }, markForDiscard), { startImmediately: true })
      yield* TestClock.adjust("1 minute")
      assert.strictEqual(isMarked, shouldDiscard)
    })
)

it.effect.each([true, false])(
  "a member checks its alarms once more at shutdown: new alarm: %s",
  (isNew) =>
    Effect.gen(function*() {
      let isMarked = false
      const alarms: Array<unknown> = []
      const status = Effect.succeed({ id: "n1", members: [{}, {}, {}], alarms } as never as RaftStatus)
      const markForDiscard = Effect.sync(() => void (isMarked = true))
      const watching = yield* Effect.forkChild(DiscardDiverged.watch({ status }, markForDiscard), {
        startImmediately: true
      })
      if (isNew) alarms.push({ kind: "state", about: "n1", since: 0 })
      yield* Fiber.interrupt(watching)
      assert.strictEqual(isMarked, isNew)
    })
)
