/** How a runtime's workers stop together. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import * as WorkerGroup from "effect-raft/shared/WorkerGroup"
import { graceful } from "../../../src/internal/work/shutdown.ts"

const timeout = 5000
const working = (work: Effect.Effect<unknown>) => graceful(timeout, (gate) => Effect.andThen(gate.enter, work))

/** Starts the workers, stops them after 100 ms, and returns how many milliseconds the stop takes. */
const timeToStop = Effect.fnUntraced(function*(...workers: ReadonlyArray<Effect.Effect<unknown>>) {
  const group = new WorkerGroup.WorkerGroup()
  const [time] = yield* Effect.forEach(workers, (worker) => Effect.forkScoped(worker)).pipe(
    Effect.provideService(WorkerGroup.Current, group),
    Effect.andThen(Effect.delay(group.stopBefore(Effect.void), 100)),
    Effect.scoped,
    Effect.timed,
    Effect.provide(RunningClock.layer)
  )
  return Duration.toMillis(time) - 100
})

it.effect("workers that hang share one timeout", () =>
  Effect.map(timeToStop(working(Effect.never), working(Effect.never)), (time) => assert.strictEqual(time, timeout)))

it.effect("a stop lasts as long as the slowest work, and no further work starts", () =>
  Effect.gen(function*() {
    const late = Effect.delay(working(Effect.never), 200)
    assert.strictEqual(yield* timeToStop(working(Effect.sleep(300)), working(Effect.sleep(3100)), late), 3000)
  }))

it.effect("running work can still take a job of its own", () =>
  Effect.gen(function*() {
    assert.strictEqual(yield* timeToStop(working(Effect.delay(working(Effect.sleep(400)), 200))), 500)
  }))
