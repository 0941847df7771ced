import { assert, it } from "@effect/vitest"
import { Clock, Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { maxInterval } from "../../../../src/internal/checks/divergence/checkSchedule.ts"
import { DivergenceCheck } from "../../../../src/internal/checks/divergence/divergenceCheck.ts"
import { messages } from "../../../../src/internal/checks/divergence/hashMessages.ts"
import { EngineClock } from "../../../../src/internal/clocks/engineClock.ts"
import type { Notes } from "../../../../src/Transport.ts"
import { membership } from "../../../fixtures/Nodes.ts"

// A node that cannot repair its state is quarantined, and then the quarantine renews the alarm too.
it.effect("an outvoted node raises a cleared alarm again until its state is repaired", () =>
  Effect.gen(function*() {
    const raised = new Set<string>()
    let receive: Parameters<Notes["listen"]>[0] = () => {}
    const check = new DivergenceCheck({
      id: "n1",
      repairs: true,
      clock: new EngineClock(yield* Clock.Clock),
      alarms: { all: [], resolve: () => {}, has: (kind) => raised.has(kind), raise: (kind) => void raised.add(kind) },
      membership: () => membership(["n1", "n2", "n3"]),
      notes: { send: () => true, listen: (listener) => void (receive = listener) },
      leaderLastIndex: () => undefined,
      lastAtStart: 0,
      keep: () => ({ form: "a", bytes: () => [] }),
      onHashRequested: () => {},
      onDiverged: () => {}
    })
    const clearLater = Effect.map(TestClock.adjust(2 * maxInterval), () => raised.delete("state"))
    yield* Effect.forkChild(check.run, { startImmediately: true })
    receive(messages.write({ after: 9 }), "n2", false)
    check.reached(9)
    for (const from of ["n2", "n3"]) receive(messages.write({ after: 9, state: "a 1 2" }), from, false)
    assert.deepStrictEqual([yield* clearLater, yield* clearLater], [true, true])
    check.forgetOwnHashes()
    assert.isFalse(yield* clearLater)
  }).pipe(Effect.provide(Logger.layer([]))))
