/** Failover and interruption during a remote client's slow requests, in virtual time. */
import { assert, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Failover from "../../../../src/internal/client/remote/failover.ts"
import * as RemoteBackend from "../../../../src/internal/client/remote/remoteBackend.ts"
import { responseCodec } from "../../../../src/internal/statements/protocol/messages.ts"

it.effect("a statement fails over if its member is lost after requestTimeout", () =>
  Effect.gen(function*() {
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>()
    const first = writable.getWriter()
    const fetch = vi.spyOn(globalThis, "fetch")
      .mockResolvedValue(new Response(responseCodec.encode({ _tag: "Done" }, [])))
      .mockResolvedValueOnce(new Response(readable))
    yield* Effect.addFinalizer(() => Effect.sync(() => fetch.mockRestore()))
    const { send } = Failover.make({ urls: ["first", "second"], requestTimeout: 1000 })
    const caller = yield* Effect.forkChild(send({ _tag: "Next", base: 0, ignoresForeignKeys: false }, []))
    const keepalive = Effect.promise(() => first.write(Uint8Array.of(0)))
    yield* Effect.replicateEffect(Effect.andThen(keepalive, TestClock.adjust(100)), 20)
    yield* Effect.promise(() => first.abort(new Error("closed")))
    yield* Effect.replicateEffect(TestClock.adjust(50), 5)
    assert.deepInclude(yield* Fiber.join(caller), { head: { _tag: "Done" }, member: "second" })
  }).pipe(Effect.scoped))

it.effect.each([500, 1500])(
  "a view that is interrupted after %i ms ends immediately, and is released later",
  (millis) =>
    Effect.gen(function*() {
      const answered: Array<string> = []
      const backend = yield* RemoteBackend.make({
        send: ({ _tag }, _steps, member = "any") =>
          Effect.map(Effect.sleep(1000), (): Failover.MemberResponse => {
            answered.push(`${_tag} ${member}`)
            return { head: { _tag: "Done" }, items: [], member: "n2" }
          })
      })
      const reading = Effect.scoped(Effect.andThen(backend.view({}), Effect.never))
      const caller = yield* Effect.forkChild(Effect.timeoutOption(reading, millis))
      yield* TestClock.adjust(millis + 1)
      const exit = caller.pollUnsafe()
      yield* TestClock.adjust(2000)
      assert.isDefined(exit)
      assert.deepStrictEqual(answered, ["Keep any", "Release n2"])
    }).pipe(Effect.scoped)
)
