import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { EngineClock } from "../../../../src/internal/clocks/engineClock.ts"
import * as Timer from "../../../../src/internal/driver/timer.ts"
import * as ProcessPauses from "../../../../src/internal/observability/warnings/processPauses.ts"
import { logged } from "../../../clusters/TypedNodes.ts"
import { leading } from "../../../fixtures/Nodes.ts"

/** Returns the log of a node whose wall clock jumps by three seconds while it sleeps, as after a suspension. */
const suspend = Effect.fnUntraced(function*(isCauseLogged: boolean) {
  const { layer, lines } = logged()
  const system = yield* Clock.Clock
  let jumped = 0
  const clock: Clock.Clock = Object.create(system, {
    currentTimeMillisUnsafe: { value: () => system.currentTimeMillisUnsafe() + jumped }
  })
  yield* Effect.gen(function*() {
    const time = new EngineClock(clock)
    const onWake = ProcessPauses.warnIfPaused({
      current: { state: leading() },
      hasBlockedLoopSince: () => isCauseLogged
    })
    const timer = yield* Timer.make(time, () => timer.set(time.now() + 75), onWake)
    timer.set(time.now() + 75)
    yield* TestClock.adjust(1000)
    jumped = 3000
    yield* TestClock.adjust(1000)
  }).pipe(Effect.provide(layer), Effect.scoped)
  return lines
})

it.effect("a paused node logs one warning, unless the cause was already logged", () =>
  Effect.gen(function*() {
    const lines = yield* suspend(false)
    assert.lengthOf(lines, 1)
    assert.match(lines[0] ?? "", /^n1 did not run for 3000 ms/)
    assert.deepStrictEqual(yield* suspend(true), [])
  }))
