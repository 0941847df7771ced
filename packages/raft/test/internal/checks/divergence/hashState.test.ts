import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import type { KeptState } from "effect-raft/StateMachine"
import { hashState } from "../../../../src/internal/checks/divergence/hashState.ts"
import { WorkMeter } from "../../../../src/internal/clocks/timeBudget.ts"

it.effect.each([{ isAwaited: false, rest: 120 }, { isAwaited: true, rest: 0 }])(
  "a hash covers each chunk, and 30 ms of work rest for $rest ms if isAwaited is $isAwaited",
  ({ isAwaited, rest }) =>
    Effect.gen(function*() {
      let now = 0
      function* bytes() {
        for (const text of ["123", "45", "6789"]) {
          now += 10
          yield Buffer.from(text)
        }
      }
      const meter = new WorkMeter({ now: () => now })
      const [time, hash] = yield* Effect.timed(hashState("app", { form: "a", bytes }, meter, () => isAwaited))
      // This is the standard check value of CRC-32.
      assert.deepStrictEqual(hash, ["app", `a 9 ${0xcbf43926}`])
      assert.deepStrictEqual([meter.millis, Duration.toMillis(time)], [30, rest])
    }).pipe(Effect.provide(RunningClock.layer))
)

it.effect.each<[string, KeptState]>([
  ["never becomes ready", { form: "a", ready: Effect.never, bytes: () => [] }],
  ["cannot be encoded", { form: "a", bytes: () => assert.fail("invalid") }]
])(
  "a state that %s has no hash",
  ([, state]) =>
    hashState("app", state, new WorkMeter({ now: () => 0 }), () => false).pipe(
      Effect.map((hash) => assert.isUndefined(hash)),
      Effect.provide(RunningClock.layer)
    )
)
