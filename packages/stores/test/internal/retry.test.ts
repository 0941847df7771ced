/** How often the stores retry an idempotent request. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { RaftError } from "effect-raft"
import * as SetClock from "../../../raft/test/fixtures/SetClock.ts"
import { withRetries } from "../../src/internal/retry.ts"

/** Retries a request that always fails with `error`. Returns the elapsed milliseconds and the number of attempts. */
const repeat = Effect.fnUntraced(function*(error: Error) {
  let count = 0
  const request = Effect.suspend(() => {
    count++
    return Effect.fail(error)
  })
  const clock = yield* Clock.Clock
  const startedAt = clock.monotonicTimeNanosUnsafe()
  assert.strictEqual(yield* Effect.flip(withRetries(request)), error)
  return [Number(clock.monotonicTimeNanosUnsafe() - startedAt) / 1_000_000, count]
})

it.effect("only retryable errors are retried, for ten seconds even if the clock is set back", () =>
  Effect.gen(function*() {
    const clock = yield* SetClock.setBack
    const [unknown, leaderless, busy, other] = yield* Effect.provideService(
      Effect.forEach([
        new RaftError.Unknown({ position: undefined }),
        new RaftError.NotLeader({ leader: undefined }),
        new RaftError.Busy({ retryAfter: 3000 }),
        new Error("no")
      ], repeat),
      Clock.Clock,
      clock
    )
    assert.deepStrictEqual([unknown, leaderless], [[9900, 53], [9900, 53]])
    // The fourth delay would end after the timeout.
    assert.deepStrictEqual(busy, [9000, 4])
    assert.deepStrictEqual(other, [0, 1])
  }).pipe(Effect.provide(RunningClock.layer)))

it.effect("a request whose earlier attempt may have happened fails with Unknown", () =>
  Effect.gen(function*() {
    for (const last of [new RaftError.NotLeader({ leader: undefined }), new RaftError.Busy({ retryAfter: 100 })]) {
      const errors = [new RaftError.Unknown({ position: undefined })]
      const request = Effect.suspend(() => Effect.fail(errors.shift() ?? last))
      assert.strictEqual((yield* Effect.flip(withRetries(request, 500)))._tag, "Unknown")
    }
  }).pipe(Effect.provide(RunningClock.layer)))
