/** Tests how the operator client retries a membership change whose outcome is unknown. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { MembershipError, NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Changing, complete, within } from "../../../../src/internal/remote/operator/awaitChange.ts"

const unknown = Effect.fail(new Unknown({ position: undefined }))
const rejected = (reason: MembershipError["reason"]) => Effect.fail(new MembershipError({ reason, detail: "" }))

/** Requests a change from `n1`. Returns the outcome, and the target and time of each attempt. */
const outcomeOf = Effect.fnUntraced(function*(...responses: ReadonlyArray<Changing>) {
  const attempts: Array<string> = []
  const rest = [...responses]
  let now = 0
  const completing = yield* Effect.forkChild(
    Effect.result(complete("n1", (node, isRetry) => {
      attempts.push(`${node} ${now}${isRetry ? " again" : ""}`)
      return rest.shift() ?? assert.fail("too many attempts")
    })),
    { startImmediately: true }
  )
  for (; completing.pollUnsafe() === undefined; now += 100) yield* TestClock.adjust(100)
  const exit = completing.pollUnsafe()
  return { attempts, result: exit?._tag === "Success" ? exit.value : assert.fail(String(exit?.cause)) }
})

describe("a membership change with an unknown outcome", () => {
  it.effect("is retried on the leader until the outcome is known", () =>
    Effect.gen(function*() {
      const moved = Effect.fail(new NotLeader({ leader: "n2" }))
      const lost = Effect.fail(new NotLeader({ leader: undefined }))
      const { attempts, result } = yield* outcomeOf(unknown, moved, lost, rejected("Pending"), Effect.succeed(7))
      assert.deepStrictEqual(result, Result.succeed(7))
      assert.deepStrictEqual(attempts, ["n1 0", "n1 400 again", "n2 900 again", "n2 1400 again", "n2 1900 again"])
    }))

  it.effect("stays unknown if a retry is rejected as invalid", () =>
    Effect.gen(function*() {
      const tagOf = ({ result }: Effect.Success<ReturnType<typeof outcomeOf>>) =>
        Result.isFailure(result) ? result.failure._tag : "none"
      assert.strictEqual(tagOf(yield* outcomeOf(unknown, rejected("Invalid"))), "Unknown")
      assert.strictEqual(tagOf(yield* outcomeOf(unknown, rejected("Stale"))), "MembershipError")
      assert.strictEqual(tagOf(yield* outcomeOf(rejected("Invalid"))), "MembershipError")
    }))

  it.effect("fails with Unknown at the timeout", () =>
    Effect.gen(function*() {
      const waiting = yield* Effect.forkChild(within(3000)(complete("n1", () => unknown)), { startImmediately: true })
      yield* TestClock.adjust(2999)
      assert.isUndefined(waiting.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.include(String(waiting.pollUnsafe()), "Unknown")
    }))
})
