/**
 * Tests handlers that return or throw values that cannot be inspected. Each fails only its own command, and no node
 * stops.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Logger, Result, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../TestNodes.ts"
import * as TypedNodes from "../../TypedNodes.ts"

const trap = (): never => {
  throw new Error("this value cannot be inspected")
}

/** Throws on any access, like an expired Immer draft. */
const revoked = (): object => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return proxy
}

const oddities = {
  "throws an unprintable error": () => {
    throw Object.defineProperties(new Error("odd"), { message: { get: trap }, stack: { get: trap } })
  },
  "throws a revoked proxy": () => {
    throw revoked()
  },
  "returns a revoked proxy as its reply": (state: number) => [state, revoked()] as const,
  "returns a state with a field that throws": () =>
    [Object.defineProperty({}, "a", { get: trap, enumerable: true }), 0] as const,
  "returns a rejected promise": () => Promise.reject(new Error("later")),
  "returns nothing": () => undefined,
  "returns an Effect": (state: number) => Effect.succeed([state, 0]),
  *"is a generator"(state: number) {
    yield state
    return [state, 0]
  },
  "returns an error": () => new Error("rejected"),
  "returns a successful Result": (state: number) => Result.succeed([state, 0])
}

const Act = Replicated.command({ payload: { how: Schema.String }, success: Schema.Any })
const Later = Replicated.query({ success: Schema.Any })
const Odd = Replicated.Service()("test/Odd", { state: Schema.Any, commands: { Act }, queries: { Later } })
const { machine } = Odd.toLayer(0, {
  Later: () => Promise.reject(new Error("later")),
  // The handler types forbid most of this, but plain JavaScript and casts allow it.
  Act: (state, { how }): readonly [state: unknown, reply: unknown] => {
    const [, act] = Object.entries(oddities).find(([name]) => name === how) ?? []
    if (how === "later") return [state, Promise.reject(new Error(how))]
    return act === undefined ? [1, "done"] : Reflect.apply(act, undefined, [state])
  }
})

/** Reads the thrown value, as Effect's loggers do. */
const reader = Logger.make(({ cause }) => Cause.prettyErrors(cause).map(({ message, stack }) => `${message} ${stack}`))

describe("a handler", () => {
  it.effect.each(Object.keys(oddities))(
    "that %s fails only its own command",
    (how) =>
      TestNodes.seeded(Effect.gen(function*() {
        const nodes = yield* TypedNodes.make(() => ({ machine }))

        assert.isTrue(Exit.isFailure(yield* TypedNodes.propose(nodes, Odd.encodeCommand("Act", { how }))))

        yield* TestClock.adjust(3000)
        assert.deepStrictEqual(
          yield* TypedNodes.propose(nodes, Odd.encodeCommand("Act", { how: "" })),
          Exit.succeed("done")
        )
        for (const { raft } of nodes.running()) assert.isUndefined((yield* raft.status).stopped)
      })).pipe(Effect.provide(Logger.layer([reader])))
  )

  it.effect("may return a rejected promise as its reply without crashing the process", () =>
    Effect.gen(function*() {
      const odd = yield* machine
      const [reply] = yield* odd.apply([{
        position: { term: 1, index: 1 },
        payload: Odd.encodeCommand("Act", { how: "later" })
      }])
      const queryResult = yield* odd.read({ tag: "Later", payload: {} }, 1)

      assert.instanceOf(reply, Promise)
      assert.instanceOf(queryResult, Promise)
      // Node reports an unhandled rejection after the current event loop iteration, which would fail the test.
      yield* Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
    }))
})
