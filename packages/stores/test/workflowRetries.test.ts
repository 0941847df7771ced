/** Tests which activities run again when an operator retries a failed workflow. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"
import * as Overview from "../src/Overview.ts"
import * as TestRunner from "./TestRunner.ts"

const Order = Workflow.make("Order", { payload: {}, error: Schema.String, idempotencyKey: () => "only" })

it.effect("a retried workflow reruns only the last attempt of an activity, and only if it failed", () => {
  const succeeded: Array<string> = []
  let isFixed = false
  const activity = (name: string, firstGoodAttempt: number) =>
    Activity.make({
      name,
      error: Schema.String,
      execute: Effect.gen(function*() {
        if (!isFixed && (yield* Activity.CurrentAttempt) < firstGoodAttempt) return yield* Effect.fail("unavailable")
        succeeded.push(name)
      })
    }).pipe(Activity.retry({ times: 2 }))
  const orders = Order.toLayer(() => Effect.andThen(activity("charge", 2), activity("ship", Infinity)))

  return Effect.gen(function*() {
    assert.strictEqual(yield* Effect.flip(Order.execute({})), "unavailable")
    isFixed = true
    yield* Effect.forEach(yield* Overview.failures, Overview.retry)
    yield* Order.execute({})
    assert.deepStrictEqual(succeeded, ["charge", "ship"])

    // A restarted attempt that the workflow never reaches would remain unfinished, and never expire.
    yield* Effect.sleep("40 seconds")
    assert.strictEqual(yield* Mailboxes.use((mailboxes) => mailboxes.Size()), 0)
  }).pipe(Effect.provide(Layer.provideMerge(orders, TestRunner.layer({ workflowRetention: "30 seconds" }))))
})
