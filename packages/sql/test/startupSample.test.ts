/** The command that a node sends after a start. `different.test.ts` shows what it is for. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as StartupSample from "../src/internal/divergence/startupSample.ts"
import { decode } from "../src/internal/protocol/commandCodec.ts"

it.effect("a node sends a command without statements after a second, and again until the cluster has taken it", () =>
  Effect.gen(function*() {
    const times: Array<number> = []
    const propose = Effect.fnUntraced(function*(bytes: Uint8Array | string) {
      assert.deepStrictEqual(decode(Buffer.from(bytes))?.steps, [])
      if (times.push(yield* Clock.currentTimeMillis) < 3) return yield* new NotLeader({ leader: undefined })
    })
    const fiber = yield* Effect.forkChild(StartupSample.request({ propose }), { startImmediately: true })
    yield* TestClock.adjust("1 minute")
    yield* Fiber.join(fiber)
    assert.deepStrictEqual(times, [1000, 2000, 3000])
  }))
