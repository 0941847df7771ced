/** Retry timing after serialization conflicts. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import { TestClock } from "effect/testing"
import { ClientTransaction } from "../../../../src/internal/client/transactions/clientTransaction.ts"
import * as ConflictRetry from "../../../../src/internal/client/transactions/conflictRetry.ts"
import { type Backend, Transaction } from "../../../../src/internal/statements/backend.ts"
import { Conflict } from "../../../../src/internal/statements/openTransaction.ts"

const unused = () => Effect.die("unused")
const backend: Backend = {
  catchUp: unused,
  read: unused,
  execute: unused,
  check: unused,
  forget: unused,
  commit: unused,
  view: unused
}

const conflicts = Effect.flatMap(ConflictRetry.CurrentAttempt, (attempt) => {
  const state = Object.assign(new Transaction(false), { end: new Conflict("SELECT 1") })
  attempt!.transaction = new ClientTransaction(backend, state)
  return Effect.fail("conflict")
})

it.effect("the first retry is immediate, and the second backs off", () =>
  Effect.gen(function*() {
    let runs = 0
    const conflictsTwice = Effect.suspend(() => ++runs > 2 ? Effect.void : conflicts)
    const fiber = yield* Effect.forkChild(Random.withSeed(ConflictRetry.make(5, "client")(conflictsTwice), "pauses"))
    yield* TestClock.adjust(0)
    assert.strictEqual(runs, 2)
    yield* TestClock.adjust(2)
    yield* Fiber.join(fiber)
    assert.strictEqual(runs, 3)
  }))

it.effect("the backoff never exceeds 500 ms", () =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(ConflictRetry.make(20, "client")(conflicts))
    yield* TestClock.adjust(20 * 500)
    assert.isDefined(fiber.pollUnsafe())
  }))
