/** An agent: it joins, holds its lease, and runs the tasks that are assigned to it. */
import { Effect, FiberMap, Schedule, Stream } from "effect"
import { Leases, Replicated } from "effect-raft"
import { Scheduler, type Task } from "./Scheduler.ts"

/** Runs a task. A task may run more than once, so pass `token` to whatever it writes to. */
export type Execute = (task: Task, token: number) => Effect.Effect<void>

/** The jitter keeps the agents from retrying in step after an outage. */
const retries = Schedule.jittered(Schedule.spaced("1 second"))

const runAssignments = Effect.fnUntraced(function*({ key: agent, token }: Leases.Lease, execute: Execute) {
  const scheduler = yield* Scheduler
  const running = yield* FiberMap.make<number, never, Replicated.RequestError>()
  const run = (task: Task) =>
    execute(task, token).pipe(
      Effect.andThen(
        scheduler.Finish({ agent, token, id: task.id }).pipe(
          // `hold` finds out about the end of the lease by itself.
          Effect.catchTag("Fenced", () => Effect.void),
          Effect.retry(retries)
        )
      ),
      // Stay in `running` until the watch drops the task, or an older result could start it again.
      Effect.andThen(Effect.never)
    )
  const reconcile = Effect.fnUntraced(function*(tasks: ReadonlyArray<Task>) {
    for (const [id] of running) {
      if (!tasks.some((task) => task.id === id)) yield* FiberMap.remove(running, id)
    }
    for (const task of tasks) {
      yield* FiberMap.run(running, task.id, Effect.suspend(() => run(task)), { onlyIfMissing: true })
    }
  })
  const assignments = Stream.retry(Replicated.watch(Scheduler, "Assignments", { agent }), retries)
  // A defect in a task ends the agent, so that its tasks move to other agents.
  yield* Effect.raceFirst(Stream.runForEach(assignments, reconcile), FiberMap.join(running))
}, Effect.scoped)

/** Runs the agent until it is interrupted. It then leaves, so that its tasks need not wait for the lease to expire. */
export const run = Effect.fnUntraced(function*(agent: string, execute: Execute) {
  const scheduler = yield* Scheduler
  const lease = yield* Effect.retry(scheduler.Join({ agent }), retries)
  yield* Leases.hold(Scheduler, "alive", lease, runAssignments(lease, execute)).pipe(
    // A lease that could not be renewed may have survived, as it does in an outage of the cluster.
    Effect.retry({ while: (error) => error._tag === "Lost" && !error.hasEnded }),
    Effect.catchTag("Lost", () => Effect.logWarning(`the lease of ${agent} has ended, so it joins again`)),
    Effect.onInterrupt(() => Effect.ignore(scheduler.Leave({ agent, token: lease.token })))
  )
}, (untilLost) => Effect.repeat(untilLost, retries))
