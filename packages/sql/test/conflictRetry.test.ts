/** When a transaction that has lost runs again. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import { TestClock } from "effect/testing"
import { Transaction } from "../src/internal/client/backend.ts"
import { Lost } from "../src/internal/database/openTransaction.ts"
import * as ConflictRetry from "../src/internal/transactions/conflictRetry.ts"

const loses = Effect.flatMap(ConflictRetry.CurrentAttempt, (attempt) => {
  attempt!.transaction = Object.assign(new Transaction(false), { end: new Lost("SELECT 1") })
  return Effect.fail("lost")
})

it.effect("a transaction runs again at once, and after its second loss it pauses", () =>
  Effect.gen(function*() {
    let runs = 0
    const losesTwice = Effect.suspend(() => ++runs > 2 ? Effect.void : loses)
    const fiber = yield* Effect.forkChild(Random.withSeed(ConflictRetry.make(5)(losesTwice), "pauses"))
    yield* TestClock.adjust(0)
    assert.strictEqual(runs, 2)
    yield* TestClock.adjust(2)
    yield* Fiber.join(fiber)
    assert.strictEqual(runs, 3)
  }))

it.effect("no pause is longer than half a second", () =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(ConflictRetry.make(20)(loses))
    yield* TestClock.adjust(20 * 500)
    assert.isDefined(fiber.pollUnsafe())
  }))
