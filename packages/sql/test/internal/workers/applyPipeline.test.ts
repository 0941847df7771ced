/** Buffering and backpressure in the apply pipeline. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import type { Applied, Batch } from "../../../src/internal/database/database.ts"
import { ApplyPipeline } from "../../../src/internal/workers/applyPipeline.ts"

const batchOf = (size: number): Batch => ({
  terms: [1],
  indexes: [1],
  times: [0],
  ends: [size],
  bytes: new Uint8Array(size)
})
const applied: Applied = { results: [], tables: [], sampled: undefined }

/** A fake worker that runs its buffered calls on each flush. */
const make = (response: { value: Applied } | { thrown: string } = { value: applied }) => {
  let waiting: Array<() => void> = []
  const counts = { done: 0, flushes: 0 }
  const received: Array<Applied> = []
  const pipeline = new ApplyPipeline({
    enqueue: (_name, _args, resume) => waiting.push(() => resume({ id: 0, ...response } as never)),
    scheduleFlush: () => {
      counts.flushes++
      counts.done += waiting.length
      for (const response of waiting) response()
      waiting = []
    }
  })
  const send = (size = 1) => pipeline.send(batchOf(size), (applied) => void received.push(applied))
  return { counts, received, pipeline, send }
}

it.effect("commands that no caller waits for are buffered for 20 ms", () =>
  Effect.gen(function*() {
    const { counts, pipeline, send } = make()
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

it.effect("commands are flushed immediately if a caller or a query waits for them", () =>
  Effect.gen(function*() {
    const { counts, received, pipeline, send } = make()
    yield* pipeline.drained
    const [, second] = [send(), send()]
    yield* second
    assert.strictEqual(counts.done, 2)
    const third = send()
    yield* pipeline.drained
    assert.strictEqual(counts.done, 3)
    assert.strictEqual(yield* third, applied)
    assert.lengthOf(received, 3)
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
