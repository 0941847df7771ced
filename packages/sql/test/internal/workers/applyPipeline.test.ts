/** Buffering and backpressure in the apply pipeline. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import type { Applied } from "../../../src/internal/sqlite/database/committedBatch.ts"
import { ApplyPipeline } from "../../../src/internal/workers/applyPipeline.ts"

/** A fake writer whose result for a command names its index. */
const make = (failure?: { thrown: string }) => {
  const counts = { done: 0, flushes: 0 }
  const received: Array<Applied> = []
  const pipeline = new ApplyPipeline(({ indexes }, resume) => {
    counts.flushes++
    counts.done += indexes.length
    const results = indexes.map((index) => ({ conflict: `${index}` }))
    resume({ id: 0, ...failure ?? { value: { results, tables: [], sampled: undefined } } })
  })
  let index = 0
  const onApplied = (applied: Applied) => void received.push(applied)
  const send = (size = 1) =>
    pipeline.send([{ position: { term: 1, index: ++index }, payload: new Uint8Array(size) }], onApplied)[0]!
  return { counts, received, pipeline, send }
}

it.effect("commands that only a subscriber waits for are buffered for 20 ms", () =>
  Effect.gen(function*() {
    const { counts, pipeline, send } = make()
    pipeline.isObserved = () => true
    yield* Effect.forkChild(pipeline.run)
    for (const round of [1, 2]) {
      assert.lengthOf([1, 2, 3].map(() => send()), 3)
      yield* TestClock.adjust(10)
      assert.strictEqual(counts.flushes, round - 1)
      yield* TestClock.adjust(10)
      // Without new commands there is no further flush.
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(counts, { done: 3 * round, flushes: round })
    }
  }))

it.effect.each<[string, number, number]>([
  ["bytes", 4, 64 * 1024],
  ["batches", 16, 1]
])(
  "commands that nothing waits for are buffered until they have enough %s",
  ([, count, size]) =>
    Effect.gen(function*() {
      const { counts, pipeline, send } = make()
      yield* Effect.forkChild(pipeline.run)
      for (let sent = 0; sent < count; sent++) {
        assert.strictEqual(counts.flushes, 0)
        assert.isDefined(send(size))
        yield* TestClock.adjust(50)
      }
      assert.deepStrictEqual(counts, { done: count, flushes: 1 })
    })
)

it.effect("commands are flushed immediately if a caller or a query waits for them", () =>
  Effect.gen(function*() {
    const { counts, received, pipeline, send } = make()
    yield* pipeline.drained
    const [first, second] = [send(), send()]
    assert.isFalse(pipeline.isEmpty)
    assert.deepStrictEqual([yield* second, yield* first], [{ conflict: "2" }, { conflict: "1" }])
    assert.isTrue(pipeline.isEmpty)
    assert.strictEqual(counts.done, 2)
    const third = send()
    yield* pipeline.drained
    assert.strictEqual(counts.done, 3)
    assert.deepStrictEqual(yield* third, { conflict: "3" })
    assert.lengthOf(received, 2)
  }))

it.effect.each<[string, number, number]>([
  ["bytes", 5, 1024 * 1024],
  ["batches", 65, 1]
])("the pipeline is full when too many %s are in flight", ([, count, size]) =>
  Effect.gen(function*() {
    const { pipeline, send } = make()
    for (const round of [1, 2]) {
      for (let sent = 1; sent <= count; sent++) {
        assert.isFalse(pipeline.isFull, `${round}`)
        assert.isDefined(send(size))
      }
      assert.isTrue(pipeline.isFull)
      yield* pipeline.drained
    }
  }))

it.effect("queries fail after a command has hit a node-local error", () =>
  Effect.gen(function*() {
    const { received, pipeline, send } = make({ thrown: "the disk is full" })
    assert.include(String(yield* Effect.exit(send())), "the disk is full")
    assert.strictEqual(pipeline.failure, "the disk is full")
    assert.isTrue(Exit.isFailure(yield* Effect.exit(pipeline.drained)))
    assert.deepStrictEqual(received, [])
  }))
