import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import { Mailboxes } from "../../../../src/internal/cluster/service/mailboxesService.ts"
import * as TestRunner from "../../../TestRunner.ts"

const payload = { id: Schema.String }
const Charge = Workflow.make("Charge", { payload, idempotencyKey: () => "shared" })
const Plan = Workflow.make("Plan", { payload, idempotencyKey: ({ id }) => id })

const size = Effect.flatMap(Mailboxes, (mailboxes) => mailboxes.Size())

/** A plan sleeps for several retentions after its child has finished. The child "cycle" executes its parent. */
const setUp = (layer = TestRunner.layer) => {
  const charges: Array<string> = []
  const workflows = Layer.merge(
    Charge.toLayer(Effect.fnUntraced(function*({ id }) {
      charges.push(id)
      if (id === "cycle") yield* Plan.execute({ id }, { discard: true })
    })),
    Plan.toLayer(Effect.fnUntraced(function*({ id }) {
      yield* Charge.execute({ id })
      yield* DurableClock.sleep({ name: "wait", duration: "12 seconds", inMemoryThreshold: 0 })
    }))
  )
  const runner = layer({ workflowRetention: "4 seconds" })
  return { charges, provide: Effect.provide(Layer.provideMerge(workflows, runner)) }
}

for (const id of ["ada", "cycle"]) {
  it.effect(`a finished child is kept as long as its parent, and no longer: ${id}`, () => {
    const { charges, provide } = setUp()
    return provide(Effect.gen(function*() {
      yield* Plan.execute({ id })
      assert.deepStrictEqual(charges, [id])
      yield* Effect.sleep("6 seconds")
      assert.strictEqual(yield* size, 0)
    }))
  })
}

it.effect("a child is kept for a parent that found it already finished", () => {
  const { charges, provide } = setUp()
  return provide(Effect.gen(function*() {
    yield* Charge.execute({ id: "first" })
    yield* Plan.execute({ id: "second" })
    assert.deepStrictEqual(charges, ["first"])
    yield* Effect.sleep("6 seconds")
    assert.strictEqual(yield* size, 0)
  }))
})

it.effect("a child that finished before `finalize` is kept too", () => {
  const { charges, provide } = setUp(TestRunner.layerUnfinalized)
  return provide(Effect.gen(function*() {
    yield* Plan.execute({ id: "ada" }, { discard: true })
    yield* Effect.sleep("2 seconds")
    assert.lengthOf(charges, 1)
    yield* TestRunner.finalize
    yield* Plan.execute({ id: "ada" })
    assert.lengthOf(charges, 1)
  }))
})
