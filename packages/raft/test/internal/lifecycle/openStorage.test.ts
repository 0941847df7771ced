/** Tests that a node waits for its storage while the previous process shuts down. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import * as Recovery from "effect-raft/Recovery"
import { Failed, Locked, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import { open } from "../../../src/internal/lifecycle/openStorage.ts"

const identity = { cluster: "test", node: "n1", incarnation: 1 }
const locked = new StorageError({ reason: new Locked({ path: "data" }) })
const broken = new StorageError({ reason: new Failed({ operation: "open", path: "data", cause: new Error("no") }) })

/** Returns the result and the number of attempts if opening the storage fails with `error` for `millis`. */
const opened = Effect.fnUntraced(function*(error: StorageError, millis: number) {
  let attempts = 0
  let isFree = false
  const storage = {
    open: () =>
      Effect.suspend(() => {
        attempts++
        return isFree ? Effect.succeed({ ...Recovery.fresh, incarnation: 1 }) : Effect.fail(error)
      })
  }
  const opening = yield* Effect.forkChild(Effect.result(open(storage, identity)), { startImmediately: true })
  yield* TestClock.adjust(millis)
  isFree = true
  yield* TestClock.adjust(10_000)
  return { tag: (yield* Fiber.join(opening))._tag, attempts }
})

it.effect("a node retries a locked storage for a few seconds, and does not retry other errors", () =>
  Effect.gen(function*() {
    assert.strictEqual((yield* opened(locked, 4000)).tag, "Success")
    const late = yield* opened(locked, 8000)
    assert.strictEqual(late.tag, "Failure")
    assert.isAtMost(late.attempts, 60)
    assert.deepStrictEqual(yield* opened(broken, 10), { tag: "Failure", attempts: 1 })
  }))
