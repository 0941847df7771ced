/** Tests when a holder stops its work. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Random } from "effect"
import { TestClock } from "effect/testing"
import * as Holder from "../../../src/internal/leases/holder.ts"

const shortestPauses = Effect.provideService(Random.Random, { nextDoubleUnsafe: () => 0, nextIntUnsafe: () => 0 })

it.effect("work stops 80% of a period after the last confirmed renewal was sent, even if its answer was late", () =>
  Effect.gen(function*() {
    const sentAt: Array<number> = []
    const query = Effect.fnUntraced(function*() {
      const now = yield* Clock.currentTimeMillis
      const count = sentAt.push(now)
      if (count === 2) yield* Effect.sleep(7990 - now)
      return count <= 2 ? "Renewed" as const : yield* Effect.never
    })
    const held = Holder.hold(query, { key: "a", token: 1, millis: 10_000 }, () => ({ _tag: "Lost" }), Effect.never)
    const stopped = yield* Effect.forkChild(Effect.andThen(Effect.flip(shortestPauses(held)), Clock.currentTimeMillis))
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual([sentAt.length, (yield* Fiber.join(stopped)) - 8000], [3, sentAt[1]])
  }))
