import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import * as Supervisor from "../../../src/internal/lifecycle/supervisor.ts"
import { Failed, StorageError } from "../../../src/Storage.ts"
import { logged } from "../../clusters/TypedNodes.ts"

/** Returns the stop reason of a node that runs this task alongside a task that never ends. */
const reasonAfter = Effect.fnUntraced(function*(task: Effect.Effect<never, StorageError>) {
  const scope = yield* Scope.make()
  const stopping = Supervisor.supervise("n1", [task, Effect.never], () => Effect.void)
  const stopped = yield* Effect.forkChild(Effect.flatten(Scope.provide(stopping, scope)))
  yield* Effect.yieldNow
  yield* Scope.close(scope, Exit.void)
  return (yield* Fiber.join(stopped)).reason
})

describe("a node whose tasks have ended", () => {
  const full = new StorageError({ reason: new Failed({ operation: "write", path: "disk", cause: "full" }) })
  it.effect.each(
    [
      ["a task that throws", Effect.die(new Error("a bug")), "Invariant", 1],
      ["a task that fails", Effect.fail(full), "Storage", 1],
      ["a closed scope", Effect.never, "Stopped", 0]
    ] as const
  )("reports the reason, and logs it unless the node was closed: %s", ([, task, reason, lines]) => {
    const log = logged()
    return Effect.gen(function*() {
      assert.strictEqual(yield* reasonAfter(task), reason)
      assert.lengthOf(log.lines, lines)
    }).pipe(Effect.provide(log.layer))
  })
})
