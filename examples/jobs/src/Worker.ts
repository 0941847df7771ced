/**
 * A worker loop that claims and runs one job at a time.
 *
 * It requires only the `Jobs` service, so it runs on a node or as a remote client.
 */
import { Effect, Schedule, Stream } from "effect"
import { Replicated } from "effect-raft"
import { Jobs, type Lost } from "./Jobs.ts"

/** How long a claim lasts, in milliseconds. */
const lease = 60_000

/** A job's time limit. It is shorter than the lease, because the claim's response may have taken several seconds. */
const jobTimeout = "50 seconds"

export interface Task {
  readonly id: string
  readonly work: string
}

/**
 * Reports a job's outcome, retrying while there is no leader. If the report were lost, the queue would give a finished
 * job to another worker.
 */
const report = <A>(request: Effect.Effect<A, Lost | Replicated.RequestError>) =>
  Effect.retry(Effect.uninterruptible(request), {
    while: ({ _tag }) => _tag !== "Lost",
    schedule: Schedule.spaced("1 second")
  })

/**
 * Runs jobs until interrupted, then releases the current job. Delivery is at-least-once: if a worker dies after
 * performing a task but before reporting it, another worker performs it again.
 */
export const run = <E, R>(perform: (task: Task) => Effect.Effect<void, E, R>) =>
  Effect.gen(function*() {
    const jobs = yield* Jobs
    const runOne = Effect.gen(function*() {
      yield* Stream.runHead(Stream.filter(Replicated.watch(Jobs, "HasWork"), (hasWork) => hasWork))
      const task = yield* jobs.Claim({ millis: lease })
      if (task === null) return
      const { attempt, id } = task
      yield* Effect.timeout(perform(task), jobTimeout).pipe(
        Effect.onInterrupt(() => Effect.ignore(jobs.Fail({ id, attempt }))),
        Effect.matchCauseEffect({
          onSuccess: () => report(jobs.Complete({ id, attempt })),
          onFailure: (cause) =>
            Effect.andThen(Effect.logWarning(`${id} failed`, cause), report(jobs.Fail({ id, attempt })))
        })
      )
    })
    const backOff = (error: Effect.Error<typeof runOne>) =>
      Effect.andThen(Effect.logWarning(error), Effect.sleep("1 second"))
    return yield* Effect.forever(Effect.catch(runOne, backOff))
  })
