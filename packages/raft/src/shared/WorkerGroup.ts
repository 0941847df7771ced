/**
 * The queue workers, cron jobs and outboxes of one runtime. Its owner cannot see who has made a call, so it asks the
 * group whether a running job may depend on it.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export interface Worker {
  readonly isBusy: () => boolean
  /** Waits for the running work, for at most its `shutdownTimeout`. */
  readonly finish: Effect.Effect<void>
}

export class WorkerGroup {
  private readonly workers = new Set<Worker>()
  readonly mayStart: Latch.Latch = Latch.makeUnsafe(true)

  get isBusy(): boolean {
    return [...this.workers].some((worker) => worker.isBusy())
  }

  /** Returns the function that removes the worker again. */
  add(worker: Worker): () => void {
    this.workers.add(worker)
    return () => void this.workers.delete(worker)
  }

  /** Waits for the running work. No other starts meanwhile. */
  readonly finish: Effect.Effect<void> = Effect.acquireUseRelease(
    this.mayStart.close,
    () => Effect.forEach([...this.workers], ({ finish }) => finish, { concurrency: "unbounded", discard: true }),
    () => this.mayStart.open
  )
}

/** The group that a worker joins when it starts. */
export const Current = Context.Reference<WorkerGroup | undefined>("effect-raft/WorkerGroup", {
  defaultValue: () => undefined
})
