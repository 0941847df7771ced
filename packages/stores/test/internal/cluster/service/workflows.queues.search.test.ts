import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { DurableQueue, Workflow } from "effect/workflow"
import * as TestRunner from "../../../TestRunner.ts"

const Doubles = DurableQueue.make({
  name: "doubles",
  payload: { id: Schema.String, value: Schema.Int },
  success: Schema.Int,
  idempotencyKey: ({ id }) => id
})

const Power = Workflow.make("Power", {
  payload: { id: Schema.Int },
  success: Schema.Int,
  idempotencyKey: ({ id }) => String(id)
})

/** Waits for a queue worker four times. */
const powers = Power.toLayer(Effect.fnUntraced(function*({ id }) {
  let value = 1
  for (let step = 0; step < 4; step++) value = yield* DurableQueue.process(Doubles, { id: `${id}/${step}`, value })
  return value
}))

const workers = DurableQueue.worker(Doubles, ({ value }) => Effect.succeed(2 * value), { concurrency: 5 })

const layer = Layer.merge(powers, workers).pipe(
  Layer.provideMerge(PersistedQueue.layer),
  Layer.provideMerge(TestRunner.layer())
)

describe("workflows that wait for a queue", () => {
  it.effect("all finish, however many wait concurrently", () =>
    Effect.gen(function*() {
      const ids = Array.from({ length: 40 }, (_, id) => id)
      const found = yield* Effect.forEach(ids, (id) => Power.execute({ id }), { concurrency: "unbounded" })
      assert.deepStrictEqual(found, ids.map(() => 16))
    }).pipe(Effect.timeout("2 minutes"), Effect.provide(layer)))
})
