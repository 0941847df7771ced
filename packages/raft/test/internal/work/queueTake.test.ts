/** How a worker settles the jobs that a store has claimed. */
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Exit, Scope } from "effect"
import { elapse } from "../../../../../test/fixtures/TestNodes.ts"
import { type Take, takeOne } from "../../../src/internal/work/queueSupervisor.ts"
import * as QueueTake from "../../../src/internal/work/queueTake.ts"

/** A queue that delivers these jobs, and waits one second per attempt before a retry. */
const queueOf = (...jobs: Array<Partial<QueueTake.Claim>>) => {
  const settled: Array<QueueTake.Settlement> = []
  const usual: QueueTake.Claim = {
    id: "job",
    attempts: 1,
    text: "1",
    lease: () => 60_000,
    renewInterval: 10_000,
    renew: Effect.succeed(true),
    settle: (settlement) => Effect.sync(() => settled.push(settlement))
  }
  const take = QueueTake.make<never>({
    claim: (_, restore) => jobs.length > 0 ? Effect.succeed({ ...usual, ...jobs.shift() }) : restore(Effect.never),
    isUndecodable: () => false
  })({ name: "jobs", maxAttempts: 9, retryDelay: (attempts) => Effect.succeed(Duration.seconds(attempts)) })
  const withJob: Take<unknown, never, never> = (handle) =>
    Effect.scopedWith((scope) => Effect.flatMap(Scope.provide(take, scope), (job) => handle(job.element, job)))
  const run = <E>(handler: Effect.Effect<void, E>) => takeOne(withJob, 0, () => handler)
  return { run, settled }
}

it.effect("a retry has the handler's error, and the delay of its own attempt", () =>
  Effect.gen(function*() {
    const { run, settled } = queueOf({ attempts: 3 })
    yield* Effect.flip(run(Effect.fail("no")))
    assert.deepStrictEqual(settled, [{ _tag: "Retried", failure: "Error: no", delay: Duration.seconds(3) }])
  }))

it.effect("the first interruption of each job is free, and so is a later shutdown", () =>
  Effect.gen(function*() {
    const { run, settled } = queueOf({ id: "a" }, { id: "b" }, { id: "a" }, { id: "a" })
    yield* Effect.replicateEffect(elapse(Effect.timeout(run(Effect.never), 5000), 5000), 3)
    yield* elapse(Effect.scoped(Effect.andThen(Effect.forkScoped(run(Effect.never)), Effect.sleep(1000))), 2000)
    assert.deepStrictEqual(settled.map(({ _tag }) => _tag), ["Released", "Released", "Retried", "Released"])
  }))

it.effect.each([{ lease: 60_000, delay: 30_000 }, { lease: 10_001, delay: 4000 }])(
  "a job with a lease of $lease ms survives a renewal that takes $delay ms",
  ({ delay, lease }) =>
    Effect.gen(function*() {
      const { run } = queueOf({ lease: () => lease, renew: Effect.delay(Effect.succeed(true), delay) })
      assert.isTrue(Exit.isSuccess(yield* elapse(Effect.timeout(run(Effect.sleep(100_000)), 101_000), 101_000)))
    })
)
