import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import * as TestRunner from "../../../TestRunner.ts"

const payload = { id: Schema.String }
const idempotencyKey = ({ id }: { readonly id: string }) => id

const Parcel = Workflow.make("Parcel", { payload, success: Schema.String, idempotencyKey })
const Shipment = Workflow.make("Shipment", { payload, success: Schema.String, idempotencyKey })

/** A workflow that starts a child workflow and waits for it. */
const layer = Layer.merge(
  Parcel.toLayer(Effect.fnUntraced(function*({ id }) {
    yield* DurableClock.sleep({ name: "wait", duration: "2 seconds", inMemoryThreshold: 0 })
    return `parcel of ${id}`
  })),
  Shipment.toLayer(({ id }) => Parcel.execute({ id }))
)

describe("a workflow that waits for a child", () => {
  it.effect("starts the child even when the cluster rejects new work, so that both can finish", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* Shipment.execute({ id: "ann" }), "parcel of ann")
      assert.include(String(yield* Effect.exit(Parcel.execute({ id: "bob" }))), "maxRequests")
    }).pipe(Effect.provide(Layer.provideMerge(layer, TestRunner.layer({ maxRequests: 1 })))))
})
