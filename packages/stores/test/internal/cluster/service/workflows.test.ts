import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Schema, Stream } from "effect"
import { Replicated } from "effect-raft"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Mailboxes } from "../../../../src/internal/cluster/service/mailboxesService.ts"
import * as TestRunner from "../../../TestRunner.ts"

const done: Array<string> = []

const Order = Workflow.make("Order", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const Approval = DurableDeferred.make("Approval", { success: Schema.String })

/** Charges, sleeps on a durable clock, waits for an approval depending on its ID, and ships. */
const orders = Order.toLayer(Effect.fnUntraced(function*({ id }) {
  yield* Activity.make({ name: "charge", execute: Effect.sync(() => void done.push(`charge ${id}`)) })
  yield* DurableClock.sleep({ name: "wait", duration: "10 seconds", inMemoryThreshold: 0 })
  if (id.startsWith("asks")) yield* DurableDeferred.await(Approval)
  yield* Activity.make({ name: "ship", execute: Effect.sync(() => void done.push(`ship ${id}`)) })
  return id
}))

const size = Effect.flatMap(Mailboxes, (mailboxes) => mailboxes.Size())
const run = (options: Parameters<typeof TestRunner.layer>[0]) =>
  Effect.provide(Layer.provideMerge(orders, TestRunner.layer(options)))

describe("a workflow", () => {
  it.effect("runs each activity once, is deleted after its retention, and can then run again", () =>
    Effect.gen(function*() {
      done.length = 0
      assert.strictEqual(yield* Order.execute({ id: "a" }), "a")
      assert.strictEqual(yield* Order.execute({ id: "a" }), "a")
      assert.deepStrictEqual(done, ["charge a", "ship a"])

      yield* Effect.sleep("50 seconds")
      assert.isAbove(yield* size, 0)
      yield* Effect.sleep("15 seconds")
      assert.strictEqual(yield* size, 0)
      yield* Order.execute({ id: "a" })
      assert.lengthOf(done, 4)
    }).pipe(run({ workflowRetention: "1 minute" })))

  it.effect("is not deleted while it is suspended, however long", () =>
    Effect.gen(function*() {
      done.length = 0
      const executionId = yield* Order.execute({ id: "asks" }, { discard: true })
      yield* Effect.sleep("1 minute")
      assert.isAbove(yield* size, 0)
      const token = DurableDeferred.tokenFromExecutionId(Approval, { workflow: Order, executionId })
      yield* DurableDeferred.succeed(Approval, { token, value: "yes" })
      assert.strictEqual(yield* Order.execute({ id: "asks" }), "asks")
      assert.deepStrictEqual(done, ["charge asks", "ship asks"])
      yield* Effect.sleep("10 seconds")
      assert.strictEqual(yield* size, 0)
    }).pipe(run({ workflowRetention: "5 seconds" })))

  it.effect("continues when the cluster is full, while new workflows fail until others are deleted", () =>
    Effect.gen(function*() {
      const first = yield* Effect.forkChild(Order.execute({ id: "first" }))
      yield* Effect.sleep("2 seconds")
      const second = yield* Effect.exit(Order.execute({ id: "second" }))
      assert.isTrue(Exit.isFailure(second))
      assert.include(String(second), "maxRequests")
      assert.strictEqual(yield* Fiber.join(first), "first")
      yield* Effect.sleep("10 seconds")
      assert.strictEqual(yield* Order.execute({ id: "second" }), "second")
    }).pipe(run({ workflowRetention: "5 seconds", maxRequests: 1 })))

  it.effect("does not rewrite requests that are already stored", () =>
    Effect.gen(function*() {
      yield* Order.execute({ id: "earlier" })
      const seen: Array<string> = []
      yield* Replicated.changes(Mailboxes).pipe(
        Stream.runForEach((change) => Effect.sync(() => change._tag === "Applied" && seen.push(change.tag))),
        Effect.forkScoped
      )
      yield* Effect.sleep("5 seconds")
      seen.length = 0
      yield* Order.execute({ id: "counted" })
      yield* Effect.sleep("1 second")
      // The run, two activities, the clock, and the message with which the clock wakes the workflow.
      assert.lengthOf(seen.filter((tag) => tag === "Save"), 5)
    }).pipe(Effect.scoped, run({})))
})
