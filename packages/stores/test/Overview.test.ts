import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"
import * as Overview from "../src/Overview.ts"
import * as TestRunner from "./TestRunner.ts"

const payload = { id: Schema.String }
const Child = Workflow.make("Child", { payload, idempotencyKey: ({ id }) => id })
const Parent = Workflow.make("Parent", { payload, idempotencyKey: ({ id }) => id })
const workflows = Layer.merge(
  Child.toLayer(() => Effect.sleep("3 seconds")),
  Parent.toLayer((each) => Effect.andThen(Child.execute(each), DurableClock.sleep({ name: "wait", duration: "1 day" })))
)

const reasonOf = (item: Parameters<typeof Overview.remove>[0]) =>
  Effect.catchTag(Overview.remove(item), "NotDeleted", ({ reason }) => Effect.succeed(reason))

describe("remove", () => {
  it.effect("deletes a suspended workflow with its timer, but not one that runs or that its parent needs", () =>
    Effect.gen(function*() {
      const id = yield* Parent.execute({ id: "a" }, { discard: true })
      const child = { kind: "workflow", name: "Child", id: yield* Child.executionId({ id: "a" }) } as const
      yield* Effect.sleep("2 seconds")
      assert.strictEqual(yield* reasonOf(child), "running")
      yield* Effect.sleep("5 seconds")
      assert.strictEqual(yield* reasonOf(child), "needed")
      assert.isTrue(yield* reasonOf({ kind: "workflow", name: "Parent", id }))
      assert.deepStrictEqual([yield* reasonOf(child), yield* reasonOf(child)], [true, false])
      assert.strictEqual(yield* (yield* Mailboxes).Size(), 0)
    }).pipe(Effect.provide(Layer.provideMerge(workflows, TestRunner.layer()))))

  it.effect("lets no signal of a deleted workflow reach the next execution with its ID", () => {
    const Order = Workflow.make("Order", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
    const approval = DurableDeferred.make("approval", { success: Schema.String })
    const run = Effect.fnUntraced(function*(value: string) {
      const executionId = yield* Order.execute({ id: "a" }, { discard: true })
      yield* Effect.sleep("2 seconds")
      const token = DurableDeferred.tokenFromExecutionId(approval, { workflow: Order, executionId })
      yield* DurableDeferred.succeed(approval, { token, value })
      assert.strictEqual(yield* Order.execute({ id: "a" }), value)
      return { kind: "workflow", name: "Order", id: executionId } as const
    })
    return Effect.gen(function*() {
      const order = yield* run("old")
      while ((yield* reasonOf(order)) === "cached") yield* Effect.sleep("1 second")
      yield* run("new")
    }).pipe(
      Effect.provide(Layer.provideMerge(Order.toLayer(() => DurableDeferred.await(approval)), TestRunner.layer()))
    )
  })

  it.effect("deletes a waiting element, which is then not delivered, but not one that a worker holds", () =>
    Effect.gen(function*() {
      const queue = yield* PersistedQueue.make({ name: "mail", schema: Schema.String })
      const remove = (id: string) => reasonOf({ kind: "queue", name: "mail", id })
      const ids = [yield* queue.offer("generated"), yield* queue.offer("custom", { id: "1" })]
      yield* queue.offer("kept", { id: "2" })
      assert.deepStrictEqual(yield* Effect.forEach([...ids, ...ids], remove), [true, true, false, false])
      const taken = yield* queue.take((text) => Effect.map(remove("2"), (reason) => [text, reason]))
      assert.deepStrictEqual(taken, ["kept", "running"])
    }).pipe(Effect.provide(Layer.provideMerge(PersistedQueue.layer, TestRunner.layer()))))

  it.effect("is refused until the cluster is finalized", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* reasonOf({ kind: "queue", name: "mail", id: "1" }), "not finalized")
    }).pipe(Effect.provide(TestRunner.layerUnfinalized())))
})
