import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { MembershipError, NotLeader, Unknown, Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as ApplyChange from "../../../src/internal/membership/applyChange.ts"
import * as FakeNode from "../../FakeNode.ts"

it.effect("a retried change expects the membership index seen before the first attempt", () =>
  Effect.gen(function*() {
    const expected: Array<number | undefined> = []
    let membershipIndex = 3
    const cluster = FakeNode.clusterOf((id) =>
      FakeNode.make(id, {
        status: Effect.sync(() => FakeNode.statusOf(id, { membershipIndex })),
        changeMembership: (_, options) =>
          Effect.suspend(() => {
            expected.push(options?.expected)
            // The leader fails, and the next leader has a different membership.
            membershipIndex = 5
            return expected.length === 1 ? Effect.fail(new Unknown({ position: undefined })) : Effect.succeed(6)
          })
      })
    )
    const changing = yield* Effect.forkChild(ApplyChange.make(cluster, () => ({ _tag: "Remove", id: "n3" })), {
      startImmediately: true
    })
    yield* TestClock.adjust(1000)

    assert.strictEqual(yield* Fiber.join(changing), 6)
    assert.deepStrictEqual(expected, [3, 3])
  }))

it.effect("a change is retried only after transient errors", () =>
  Effect.gen(function*() {
    const unreachable = (reason: Unreachable["reason"]) => new Unreachable({ node: "n1", reason, detail: "" })
    const rejected = (reason: MembershipError["reason"]) => new MembershipError({ reason, detail: "" })
    /** The number of attempts for a change that first fails with these errors. */
    const attempts = Effect.fnUntraced(
      function*(...errors: ReadonlyArray<Unreachable | MembershipError | NotLeader | Unknown>) {
        let count = 0
        const changeMembership = () =>
          Effect.suspend(() => {
            const error = errors[count++]
            return error === undefined ? Effect.succeed(6) : Effect.fail(error)
          })
        const cluster = FakeNode.clusterOf((id) => FakeNode.make(id, { changeMembership }))
        const changing = ApplyChange.make(cluster, () => ({ _tag: "Remove", id: "n3" }))
        const fiber = yield* Effect.forkChild(Effect.exit(changing), { startImmediately: true })
        yield* TestClock.adjust(1000)
        yield* Fiber.join(fiber)
        return count
      }
    )
    const unknown = new Unknown({ position: undefined })
    const transient = ["Absent", "Silent", "Refused"] as const
    for (const error of [
      ...transient.map(unreachable),
      rejected("Pending"),
      rejected("Stale"),
      new NotLeader({ leader: "n2" })
    ]) {
      assert.strictEqual(yield* attempts(error), 2, String(error))
    }
    for (const error of [unreachable("Secret"), rejected("Invalid")]) assert.strictEqual(yield* attempts(error), 1)
    // The first attempt may itself have changed the membership, so `Stale` is not retried.
    assert.strictEqual(yield* attempts(unknown, rejected("Stale")), 2)
  }))
