/** Commands on their way to the thread of a database. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import type { Applied, Batch } from "../src/internal/database/database.ts"
import { ApplyPipeline } from "../src/internal/workers/applyPipeline.ts"

const batchOf = (size: number): Batch => ({
  terms: [1],
  indexes: [1],
  times: [0],
  ends: [size],
  bytes: new Uint8Array(size)
})
const applied: Applied = { results: [], tables: [], sampled: undefined }

/** A thread that carries out what waits each time it is told to hurry. */
const make = (answer: { value: Applied } | { thrown: string } = { value: applied }) => {
  let waiting: Array<() => void> = []
  const counts = { done: 0, hurried: 0 }
  const heard: Array<Applied> = []
  const pipeline = new ApplyPipeline({
    put: (_name, _args, resume) => void waiting.push(() => resume({ id: 0, ...answer } as never)),
    hurry: () => {
      counts.hurried++
      counts.done += waiting.length
      for (const answer of waiting) answer()
      waiting = []
    }
  })
  const send = (size = 1) => pipeline.send(batchOf(size), (applied) => void heard.push(applied))
  return { counts, heard, pipeline, send }
}

it.effect("commands gather while nothing asks for their effects, and not for long", () =>
  Effect.gen(function*() {
    const { counts, pipeline, send } = make()
    yield* Effect.forkChild(pipeline.run)
    for (const round of [1, 2]) {
      assert.lengthOf([1, 2, 3].map(() => send()), 3)
      yield* TestClock.adjust(10)
      assert.strictEqual(counts.hurried, round - 1)
      yield* TestClock.adjust(10)
      // Without further commands there is nothing to do.
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(counts, { done: 3 * round, hurried: round })
    }
  }))

it.effect("commands do not wait for the time if a caller or a query waits for them", () =>
  Effect.gen(function*() {
    const { counts, heard, pipeline, send } = make()
    yield* pipeline.settled
    const [, second] = [send(), send()]
    yield* second
    assert.strictEqual(counts.done, 2)
    const third = send()
    yield* pipeline.settled
    assert.strictEqual(counts.done, 3)
    assert.strictEqual(yield* third, applied)
    assert.lengthOf(heard, 3)
  }))

it.effect.each<[string, number, number]>([
  ["bytes", 5, 1024 * 1024],
  ["batches", 65, 1]
])("a node waits when the thread has too many %s to do", ([, count, size]) =>
  Effect.gen(function*() {
    const { pipeline, send } = make()
    for (const round of [1, 2]) {
      for (let sent = 1; sent <= count; sent++) {
        assert.isFalse(pipeline.isFull, `${round}`)
        assert.isDefined(send(size))
      }
      assert.isTrue(pipeline.isFull)
      yield* pipeline.settled
    }
  }))

it.effect("queries fail once a command has failed on this machine", () =>
  Effect.gen(function*() {
    const { heard, pipeline, send } = make({ thrown: "the disk is full" })
    assert.include(String(yield* Effect.exit(send())), "the disk is full")
    assert.strictEqual(pipeline.failure, "the disk is full")
    assert.isTrue(Exit.isFailure(yield* Effect.exit(pipeline.settled)))
    assert.deepStrictEqual(heard, [])
  }))
