import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { SerialTasks } from "../../../src/internal/primitives/serialTasks.ts"

describe("serial tasks", () => {
  it.effect("yield to other fibers, however many are queued", () =>
    Effect.gen(function*() {
      let done = 0
      const next = () => done < 10_000 ? (done++, Effect.void) : undefined
      const tasks = new SerialTasks({ next })
      const running = yield* Effect.forkChild(tasks.run, { startImmediately: true })
      assert.isAtMost(done, 100)
      yield* Effect.repeat(Effect.yieldNow, { while: () => done < 10_000 })
      yield* Fiber.interrupt(running)
    }))

  it.effect("include tasks that were queued while another task was running", () =>
    Effect.gen(function*() {
      let waiting = 1
      let done = 0
      const task = Effect.andThen(Effect.sleep(10), Effect.sync(() => void done++))
      const tasks = new SerialTasks({ next: () => waiting > 0 ? (waiting--, task) : undefined })
      yield* Effect.forkChild(tasks.run, { startImmediately: true })
      waiting += 2
      tasks.start()
      yield* TestClock.adjust(30)
      assert.strictEqual(done, 3)
    }))

  it.effect("do not start after their node has stopped", () =>
    Effect.gen(function*() {
      let done = 0
      const tasks = new SerialTasks({ next: () => done < 2 ? Effect.sync(() => void done++) : undefined })
      const running = yield* Effect.forkChild(tasks.run, { startImmediately: true })
      yield* Fiber.interrupt(running)
      done = 0
      tasks.start()
      assert.strictEqual(done, 0)
    }))

  it.effect("fail with the defect if creating a task throws", () =>
    Effect.gen(function*() {
      const broken = () => {
        throw new Error("broken")
      }
      const running = yield* Effect.forkChild(new SerialTasks({ next: broken }).run, { startImmediately: true })
      assert.match(`${running.pollUnsafe()}`, /broken/)
    }))
})
