/** Tests what a client does with its callers when there are many, and when it ends. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { NotLeader } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Failover from "../src/internal/remote/client/failover.ts"
import * as PendingCalls from "../src/internal/remote/client/pendingCalls.ts"
import { write } from "../src/internal/remote/protocol/clientMessages.ts"
import { makeCommands, makeQueries } from "./ClientQueues.ts"

const silent = Failover.make({ members: () => ["n1"], request: () => Effect.never })

describe("a client", () => {
  it.effect("gives back the place of a caller that has its answer", () =>
    Effect.gen(function*() {
      const callers = yield* PendingCalls.make(silent, 5000)
      const refusals: Array<PendingCalls.Result> = []
      const add = () => callers.add(["app/Counter", "Total", {}], (result) => refusals.push(result))
      const first = add()
      for (let count = 1; count < 16_384; count++) add()
      assert.deepStrictEqual([add(), String(refusals).includes("Busy")], [undefined, true])
      callers.settle(first ?? assert.fail("there was no room"), Effect.succeed(1))
      assert.isDefined(add())
    }))

  for (const kind of ["command", "query"] as const) {
    it.effect(`has room for a ${kind} again once those that wait have their answers`, () =>
      Effect.gen(function*() {
        let isUp = false
        const exchange = Failover.make({
          members: () => ["n1"],
          request: (member, _, { limit }) =>
            isUp
              ? Effect.succeed(write({ outcomes: [{ ok: 1 }], session: 1, seen: 1 }))
              : Effect.delay(Effect.succeed(Failover.failureOf(member, "Silent", "silent", false)), limit)
        })
        const command = yield* makeCommands({ failover: exchange, requestTimeout: 5000 })
        const query = yield* makeQueries({ failover: exchange, requestTimeout: 5000 })
        // It has many bytes, and is written quickly.
        const payload = { text: "x".repeat(40 * 2 ** 20), toJSON: () => 0 }
        const call = ["app/Counter", "Any", payload] as const
        const ask = Effect.forkChild(kind === "command" ? command(call) : query(call, {}), { startImmediately: true })
        yield* ask
        assert.include(String((yield* ask).pollUnsafe()), "Busy")
        yield* TestClock.adjust(5000)
        isUp = true
        const next = yield* ask
        yield* TestClock.adjust(2000)
        assert.deepStrictEqual(next.pollUnsafe(), Exit.succeed(1))
      }))
  }

  it.effect("refuses a call if all that wait would have more than 64 MiB, but not a single one", () =>
    Effect.gen(function*() {
      const callers = yield* PendingCalls.make(silent, 5000)
      const add = (mebibytes: number) =>
        callers.add(["app/Counter", "Total", "x".repeat(mebibytes * 2 ** 20)], () => {})
      const large = add(70) ?? assert.fail("a single call is refused")
      assert.isUndefined(add(0))
      callers.giveUp(large)
      assert.deepStrictEqual([30, 30, 5, 3].map((mebibytes) => add(mebibytes) !== undefined), [true, true, false, true])
    }))

  it.effect("that has ended refuses commands", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const ask = yield* Scope.provide(makeCommands({ failover: silent, requestTimeout: 5000 }), scope)
      yield* Scope.close(scope, Exit.void)
      const asked = yield* Effect.forkChild(ask(["app/Counter", "Add", {}]), { startImmediately: true })
      assert.deepStrictEqual(asked.pollUnsafe(), Exit.fail(new NotLeader({ leader: undefined })))
    }))
})
