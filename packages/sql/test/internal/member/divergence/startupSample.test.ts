/** The no-op command that a node proposes at startup. `selfRepair.system.test.ts` covers its effect. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as StartupSample from "../../../../src/internal/member/divergence/startupSample.ts"
import { decode } from "../../../../src/internal/statements/protocol/commandCodec.ts"

it.effect("a node proposes an empty command after one second, and retries until it commits", () =>
  Effect.gen(function*() {
    const times: Array<number> = []
    const propose = Effect.fnUntraced(function*(bytes: Uint8Array | string) {
      assert.deepPropertyVal(decode(Buffer.from(bytes)), "steps", [])
      if (times.push(yield* Clock.currentTimeMillis) < 3) return yield* new NotLeader({ leader: undefined })
    })
    const fiber = yield* Effect.forkChild(StartupSample.request(propose, Effect.void), { startImmediately: true })
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(fiber)
    assert.deepStrictEqual(times, [1000, 2000, 3000])
  }))
