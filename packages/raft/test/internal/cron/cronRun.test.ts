import { assert, it } from "@effect/vitest"
import { Cron, Effect, Fiber, Layer } from "effect"
import { Locks } from "effect-raft"
import { TestClock } from "effect/testing"
import * as CronRecord from "../../../src/internal/cron/cronRecord.ts"
import { claimAndRun, defaultRetry, type Job } from "../../../src/internal/cron/cronRun.ts"
import { ReplicatedCron } from "../../../src/internal/cron/cronService.ts"

const job: Job<never, never> = {
  name: "job",
  cron: Cron.parseUnsafe("* * * * *"),
  execute: () => Effect.never,
  catchUp: "all",
  retry: defaultRetry,
  lease: 1000,
  timeout: Infinity,
  shutdownTimeout: 0
}

const gate = {
  enter: Effect.void,
  leave: Effect.void,
  unlessPaused: <A>(take: A) => take,
  mayStart: () => true,
  isStopping: () => false,
  isShutdown: () => false
}

// After a lost lease, the record belongs to the next holder of the claim.
it.effect.each([true, false])(
  "an interrupted run writes its record only if it holds its lease: %s",
  (isHeld) =>
    Effect.gen(function*() {
      const written: Array<string> = []
      const jobs = Layer.mock(ReplicatedCron, {
        Claim: () => Effect.succeed(1),
        Status: () => Effect.succeed({ schedule: "", since: 0, last: 0, isFinished: false, isRunning: false }),
        Register: ({ schedule }) => Effect.sync(() => written.push(schedule)),
        Renew: () => isHeld ? Effect.void : Effect.fail(new Locks.Lost({ lock: job.name })),
        Release: () => Effect.never
      })
      const run = yield* Effect.forkChild(Effect.provide(claimAndRun(job, { claim: 0, at: 0 }, false, gate), jobs))
      yield* TestClock.adjust(job.lease)
      yield* Effect.all([Fiber.interrupt(run), TestClock.adjust("5 seconds")], { concurrency: 2 })
      assert.deepStrictEqual(
        written.map((text) => CronRecord.record.decode(text).run?.unreleased),
        isHeld ? [1, 0] : [1]
      )
    })
)
