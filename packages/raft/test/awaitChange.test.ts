/** Tests what an operator concludes when it has to ask again what became of a change. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result } from "effect"
import { MembershipError, NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Changing, complete, within } from "../src/internal/remote/operator/awaitChange.ts"

const unknown = Effect.fail(new Unknown({ position: undefined }))
const refused = (reason: MembershipError["reason"]) => Effect.fail(new MembershipError({ reason, detail: "" }))

/** Asks `n1` for a change. Returns the outcome, and which node was asked when. */
const outcomeOf = Effect.fnUntraced(function*(...answers: ReadonlyArray<Changing>) {
  const asked: Array<string> = []
  const rest = [...answers]
  let now = 0
  const completing = yield* Effect.forkChild(
    Effect.result(complete("n1", (node, isRepeated) => {
      asked.push(`${node} ${now}${isRepeated ? " again" : ""}`)
      return rest.shift() ?? assert.fail("it asks too often")
    })),
    { startImmediately: true }
  )
  for (; completing.pollUnsafe() === undefined; now += 100) yield* TestClock.adjust(100)
  const exit = completing.pollUnsafe()
  return { asked, result: exit?._tag === "Success" ? exit.value : assert.fail(String(exit?.cause)) }
})

describe("an operator that does not know the outcome of a change", () => {
  it.effect("asks the leader until there is one", () =>
    Effect.gen(function*() {
      const moved = Effect.fail(new NotLeader({ leader: "n2" }))
      const lost = Effect.fail(new NotLeader({ leader: undefined }))
      const { asked, result } = yield* outcomeOf(unknown, moved, lost, refused("Pending"), Effect.succeed(7))
      assert.deepStrictEqual(result, Result.succeed(7))
      assert.deepStrictEqual(asked, ["n1 0", "n1 400 again", "n2 900 again", "n2 1400 again", "n2 1900 again"])
    }))

  it.effect("says so if the change can no longer be asked for", () =>
    Effect.gen(function*() {
      const tagOf = ({ result }: Effect.Success<ReturnType<typeof outcomeOf>>) =>
        Result.isFailure(result) ? result.failure._tag : "none"
      assert.strictEqual(tagOf(yield* outcomeOf(unknown, refused("Invalid"))), "Unknown")
      assert.strictEqual(tagOf(yield* outcomeOf(unknown, refused("Stale"))), "MembershipError")
      assert.strictEqual(tagOf(yield* outcomeOf(refused("Invalid"))), "MembershipError")
    }))

  it.effect("waits no longer than it wants to", () =>
    Effect.gen(function*() {
      const waiting = yield* Effect.forkChild(within(3000)(complete("n1", () => unknown)), { startImmediately: true })
      yield* TestClock.adjust(2999)
      assert.isUndefined(waiting.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.include(String(waiting.pollUnsafe()), "Unknown")
    }))
})
