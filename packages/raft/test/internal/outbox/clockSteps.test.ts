/** The date is two hours ahead, and is then corrected. */
import { RaftNode } from "@effect-raft/node"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"
import { add, get } from "../../../src/internal/outbox/queue.ts"
import { failed, HandQueue, succeeded } from "./HandQueue.ts"

const right = 1_000_000
const wrong = right + 7_200_000

/** A retry in a minute, an item behind it, a due item and an item for later. */
const underWrongClock = (hasLevel6 = true) => {
  const queue = Object.assign(new HandQueue(), { hasLevel6 })
  queue.write(wrong, (jobs) => add(add(jobs, "retry", "a", 0), "behind", "a", 0))
  queue.exchange(wrong, { reports: queue.exchange(wrong).map(failed(60_000)) })
  queue.write(wrong, (jobs) => add(add(jobs, "due", null, 0), "later", null, wrong + 1))
  return queue
}

it("due items stay due, a retry keeps its delay, and a future `at` stays", () => {
  const queue = underWrongClock()
  assert.strictEqual(queue.wait(right), 0)
  assert.deepStrictEqual(queue.claim(right), ["due"])
  assert.strictEqual(queue.wait(right), 60_000)
  assert.strictEqual(get(queue.stored, 1)?.failedAt, right)
  const reports = queue.exchange(right + 60_000).map(succeeded)
  assert.deepStrictEqual(queue.claim(right + 60_000, { reports }), ["behind"])
  assert.strictEqual(queue.wait(wrong), 1)
  assert.notProperty(queue.stored, "steps")
})

it("below feature level 6, the times stay", () => {
  const queue = underWrongClock(false)
  assert.deepStrictEqual(queue.claim(right), [])
  assert.notProperty(queue.stored, "steps")
})

it("a query that lags behind the last command requests no exchange", () => {
  const queue = new HandQueue()
  queue.write(wrong, (jobs) => add(jobs, "later", null, wrong + 1))
  assert.strictEqual(queue.wait(wrong - 10_000), 10_001)
})

it("a write records the step, whose correction spares the `at` of newer items", () => {
  const queue = underWrongClock()
  queue.write(right, (jobs) => add(jobs, "soon", null, right + 1000))
  assert.strictEqual(get(queue.stored, 3)?.dueAt, wrong)
  assert.strictEqual(queue.wait(right), 0)
  assert.deepStrictEqual(queue.claim(right), ["due"])
  assert.strictEqual(queue.wait(right), 1000)
})

it("an exchange corrects at most 1,000 rows, and spares a retry from after the step", () => {
  const queue = new HandQueue()
  for (let count = 0; count < 1500; count++) queue.write(wrong, (jobs) => add(jobs, "waiting", "a", 0))
  queue.write(wrong, (jobs) => add(jobs, "last", null, 0))
  const [first, last] = queue.exchange(wrong)
  queue.exchange(right, { reports: [succeeded(first!), failed(5000)(last!)] })
  const dueAt = (...ids: Array<number>) => ids.map((id) => get(queue.stored, id)?.dueAt)
  assert.deepStrictEqual([dueAt(1000, 1001), queue.wait(right)], [[right, wrong], 0])
  queue.exchange(right)
  assert.deepStrictEqual([dueAt(1001, 1500, 1501), queue.wait(right)], [[right, right, right + 5000], 5000])
})

it("steps wait for a worker, and their number is limited", () => {
  const queue = underWrongClock()
  for (const now of [wrong - 3_600_000, right]) queue.write(now, (jobs) => jobs)
  queue.exchange(right)
  assert.deepStrictEqual([queue.claim(right), queue.wait(right)], [["due"], 60_000])
  for (let step = 1; step < 20; step++) queue.write(right - step, (jobs) => jobs)
  assert.strictEqual(queue.stored.steps?.length, 8)
})

it("a suspect's turn keeps its length", () => {
  const queue = new HandQueue()
  queue.write(wrong, (jobs) => add(add(jobs, "first", null, 0), "second", null, 0))
  for (const token of [1, 2, 3]) queue.exchange(wrong, { token })
  assert.deepStrictEqual([queue.claim(right, { token: 3 }), queue.wait(right)], [["first"], 1000])
})

const Mails = Outbox.schema(Schema.String)

class Orders extends Replicated.Service<Orders>()("test/Orders", {
  state: Schema.Struct({ mails: Mails }),
  commands: { Place: Replicated.command({ payload: { text: Schema.String } }) },
  queries: {}
}) {
  static readonly layer = Orders.toLayer(
    { mails: Outbox.empty(Mails) },
    { Place: ({ mails }, { text }) => [{ mails: Outbox.add(mails, text, { group: "ann" }) }, undefined] },
    { time: "date" }
  )
}

it.effect("a group continues after the correction, without another write", () => {
  let isDown = true
  const sent: Array<string> = []
  const mailer = Outbox.layer({
    service: Orders,
    queue: "mails",
    retry: Schedule.spaced("5 seconds"),
    execute: (text) => isDown ? Effect.fail("down") : Effect.sync(() => sent.push(text))
  })
  const node = Layer.provideMerge(mailer, RaftNode.serve([Orders.layer]))
  return TestCluster.scenario(
    node,
    Effect.fnUntraced(function*(cluster) {
      const n1 = cluster.node("n1")
      yield* Effect.delay(n1.shiftClock("2 hours"), "2 seconds")
      for (const text of ["first", "second"]) yield* n1.run(Orders.use((orders) => orders.Place({ text })))
      yield* Effect.delay(n1.shiftClock("-2 hours"), "2 seconds")
      isDown = false
      yield* Effect.sleep("90 seconds")
      assert.deepStrictEqual(sent, ["first", "second"])
    }),
    { nodes: 1, startDate: "2027-01-01" }
  ).pipe(Effect.provide(Logger.layer([])))
})
