/** Exports the gauges of a cron job, in each process that runs the job. */
import * as Effect from "effect/Effect"
import { hasTestClock } from "../clocks/wallClock.ts"
import { exportGauges } from "../work/workGauges.ts"
import { describe, nextChange } from "./cronOverview.ts"
import type { ReplicatedCron } from "./cronService.ts"

/** Like `describe`, but after a success, the next run first waits for the job to change. */
const describeOnChange = (name: string) => {
  let wait: Effect.Effect<void, never, ReplicatedCron> = Effect.void
  return Effect.gen(function*() {
    yield* wait
    wait = Effect.void
    const { changed } = yield* nextChange(name)
    const job = yield* describe(name)
    wait = changed
    return job
  })
}

/**
 * In real time the gauges are polled, which also detects a cluster that does not respond. On a test clock, polling
 * would cost 86,400 collections per virtual month.
 */
export const make = Effect.fnUntraced(function*(name: string) {
  const job = (yield* hasTestClock) ? describeOnChange(name) : describe(name)
  yield* exportGauges(Effect.map(job, ({ failures, isRunning, lastSuccess, waiting }) => [
    { kind: "cron job", name, waiting, running: Number(isRunning), failed: failures.length, lastSuccess }
  ]))
})
