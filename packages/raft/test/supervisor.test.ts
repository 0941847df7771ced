import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import * as Supervisor from "../src/internal/lifecycle/supervisor.ts"
import { Failed, StorageError } from "../src/Storage.ts"
import { logged } from "./TypedNodes.ts"

/** Why a node has stopped one of whose parts ends so. Its other part goes on for ever. */
const reasonAfter = Effect.fnUntraced(function*(part: Effect.Effect<never, StorageError>) {
  const scope = yield* Scope.make()
  const stopping = Supervisor.supervise("n1", [part, Effect.never], () => Effect.void)
  const stopped = yield* Effect.forkChild(Effect.flatten(Scope.provide(stopping, scope)))
  yield* Effect.yieldNow
  yield* Scope.close(scope, Exit.void)
  return (yield* Fiber.join(stopped)).reason
})

describe("a node whose parts have ended", () => {
  const full = new StorageError({ reason: new Failed({ operation: "write", path: "disk", cause: "full" }) })
  it.effect.each(
    [
      ["a part that throws", Effect.die(new Error("a mistake")), "Invariant", 1],
      ["a part that fails", Effect.fail(full), "Storage", 1],
      ["the end of its scope", Effect.never, "Stopped", 0]
    ] as const
  )("says and logs why, unless it was closed: %s", ([, part, reason, lines]) => {
    const log = logged()
    return Effect.gen(function*() {
      assert.strictEqual(yield* reasonAfter(part), reason)
      assert.lengthOf(log.lines, lines)
    }).pipe(Effect.provide(log.layer))
  })
})
