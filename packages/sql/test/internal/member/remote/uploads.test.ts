import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Uploads from "../../../../src/internal/member/remote/uploads.ts"

it.effect("a slow upload delays other large ones by a second, and small ones not at all", () =>
  Effect.gen(function*() {
    const inTurn = Uploads.make()
    const now = Effect.clockWith((clock) => clock.currentTimeMillis)
    const all = [inTurn(16e6, Effect.delay(now, 5000)), inTurn(1e6, now), inTurn(100, now), inTurn(Number.NaN, now)]
    const times = yield* Effect.forkChild(Effect.all(all, { concurrency: "unbounded" }))
    yield* Effect.replicateEffect(TestClock.adjust(100), 60)
    assert.deepStrictEqual((yield* Fiber.join(times)).map((time) => Math.round(time / 1000)), [5, 1, 0, 0])
  }))
