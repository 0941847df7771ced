/** Tests how a client handles pending calls at capacity and on shutdown. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import * as PendingCalls from "../../../../src/internal/remote/client/pendingCalls.ts"
import { write } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands, makeQueries } from "../../../fixtures/ClientQueues.ts"

const silent = Failover.make({ members: () => ["n1"], request: () => Effect.never })

describe("a client", () => {
  it.effect("frees the slot of a settled call", () =>
    Effect.gen(function*() {
      const callers = yield* PendingCalls.make(silent, 5000)
      const rejections: Array<PendingCalls.Result> = []
      const add = () => callers.add(["app/Counter", "Total", {}], (result) => rejections.push(result))
      const first = add()
      for (let count = 1; count < 16_384; count++) add()
      assert.deepStrictEqual([add(), String(rejections).includes("Busy")], [undefined, true])
      callers.settle(first ?? assert.fail("the client is at capacity"), Effect.succeed(1))
      assert.isDefined(add())
    }))

  for (const kind of ["command", "query"] as const) {
    it.effect(`accepts a ${kind} again once the pending calls have settled`, () =>
      Effect.gen(function*() {
        let isUp = false
        const failover = Failover.make({
          members: () => ["n1"],
          request: (member, _, { limit }) =>
            isUp
              ? Effect.succeed(write({ outcomes: [{ ok: 1 }], session: 1, seen: 1 }))
              : Effect.delay(Effect.succeed(Failover.failureOf(member, "Silent", "silent", false)), limit)
        })
        const command = yield* makeCommands({ failover, requestTimeout: 5000 })
        const query = yield* makeQueries({ failover, requestTimeout: 5000 })
        // A payload that counts as large but serializes quickly.
        const payload = { text: "x".repeat(40 * 2 ** 20), toJSON: () => 0 }
        const call = ["app/Counter", "Any", payload] as const
        const send = Effect.forkChild(kind === "command" ? command(call) : query(call, {}), { startImmediately: true })
        yield* send
        assert.include(String((yield* send).pollUnsafe()), "Busy")
        yield* TestClock.adjust(5000)
        isUp = true
        const next = yield* send
        yield* TestClock.adjust(2000)
        assert.deepStrictEqual(next.pollUnsafe(), Exit.succeed(1))
      }))
  }

  it.effect("rejects a call if the pending calls would exceed 64 MiB, unless it is the only call", () =>
    Effect.gen(function*() {
      const callers = yield* PendingCalls.make(silent, 5000)
      const add = (mebibytes: number) =>
        callers.add(["app/Counter", "Total", "x".repeat(mebibytes * 2 ** 20)], () => {})
      const large = add(70) ?? assert.fail("a single call was rejected")
      assert.isUndefined(add(0))
      callers.giveUp(large)
      assert.deepStrictEqual([30, 30, 5, 3].map((mebibytes) => add(mebibytes) !== undefined), [true, true, false, true])
    }))

  it.effect("rejects commands after it is closed", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const send = yield* Scope.provide(makeCommands({ failover: silent, requestTimeout: 5000 }), scope)
      yield* Scope.close(scope, Exit.void)
      const pending = yield* Effect.forkChild(send(["app/Counter", "Add", {}]), { startImmediately: true })
      assert.deepStrictEqual(pending.pollUnsafe(), Exit.fail(new NotLeader({ leader: undefined })))
    }))
})
