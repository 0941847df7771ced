/** How often the stores make a request that may be made twice. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { RaftError } from "effect-raft"
import * as SetClock from "../../raft/test/SetClock.ts"
import { untilKnown } from "../src/internal/retry.ts"

/** How long a request is repeated that always fails like this, in milliseconds, and how often it is made. */
const repeat = Effect.fnUntraced(function*(error: Error) {
  let count = 0
  const request = Effect.suspend(() => {
    count++
    return Effect.fail(error)
  })
  const clock = yield* Clock.Clock
  const begin = clock.monotonicTimeNanosUnsafe()
  assert.strictEqual(yield* Effect.flip(untilKnown(request)), error)
  return [Number(clock.monotonicTimeNanosUnsafe() - begin) / 1_000_000, count]
})

it.effect("a request is repeated for ten seconds, even if somebody sets the clock back, and only if that helps", () =>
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
    // The fourth pause would be over too late.
    assert.deepStrictEqual(busy, [9000, 4])
    assert.deepStrictEqual(other, [0, 1])
  }).pipe(Effect.provide(RunningClock.layer)))
