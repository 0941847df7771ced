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

const stepOf = (ran: Array<string>, isBroken: () => boolean) => (name: string, fails = false) =>
  Activity.make({
    name,
    error: Schema.String,
    execute: Effect.suspend(() => {
      ran.push(name)
      return fails && isBroken() ? Effect.fail("unavailable") : Effect.void
    })
  }).pipe(Effect.asVoid)

type Step = ReturnType<typeof stepOf>

const pay = (step: Step) => Effect.catch(step("card", true), () => step("invoice"))
const mapped = Effect.mapError(() => "rejected")

const cases: ReadonlyArray<readonly [string, ReadonlyArray<string>, (step: Step) => ReturnType<Step>]> = [
  ["a later activity failed", ["ship"], (step) => Effect.andThen(pay(step), step("ship", true))],
  ["a later error was mapped", ["ship"], (step) => mapped(Effect.andThen(pay(step), step("ship", true)))],
  ["its own code failed", [], (step) => Effect.andThen(pay(step), Effect.die("bug"))],
  ["it succeeded", [], (step) => Effect.andThen(pay(step), Effect.ignore(step("mail", true)))],
  ["the fallback failed", ["invoice"], (step) => Effect.catch(step("card", true), () => step("invoice", true))],
  [
    "an activity ran after the uncaught failure",
    ["ship"],
    (step) => Effect.andThen(pay(step), Effect.tapError(step("ship", true), () => step("alert")))
  ],
  [
    "one of two concurrent activities failed",
    ["ship"],
    (step) =>
      mapped(
        Effect.andThen(pay(step), Effect.all([step("ship", true), step("mail")], { concurrency: 2, discard: true }))
      )
  ]
]

it.effect.each(cases)("a retried workflow keeps the failure that it caught if %s", ([, expected, body]) => {
  const ran: Array<string> = []
  let isBroken = true
  return Effect.gen(function*() {
    yield* Effect.exit(Order.execute({}))
    yield* Effect.sleep("2 seconds")
    isBroken = false
    ran.length = 0
    const count = yield* Overview.retry({ kind: "workflow", name: "Order", id: yield* Order.executionId({}) })
    yield* Effect.exit(Order.execute({}))
    assert.deepStrictEqual(ran, expected)
    assert.isAtMost(count, expected.length + 1)
  }).pipe(
    Effect.provide(Layer.provideMerge(Order.toLayer(() => body(stepOf(ran, () => isBroken))), TestRunner.layer()))
  )
})
