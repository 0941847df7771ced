/**
 * The queue workers, cron jobs and outboxes of one runtime. A `ManagedRuntime` rejects calls before it releases its
 * layer, so its owner first stops this group, while the handlers can still call the runtime.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

export interface Worker {
  readonly isBusy: () => boolean
  /** Starts no new work, gives running work its `shutdownTimeout`, and then interrupts it. */
  readonly stop: Effect.Effect<void>
}

export class WorkerGroup {
  private readonly workers = new Set<Worker>()
  /** Once this is set, no worker may start. */
  isStopping = false

  get isBusy(): boolean {
    return [...this.workers].some((worker) => worker.isBusy())
  }

  /** Returns the function that removes the worker again. */
  add(worker: Worker): () => void {
    this.workers.add(worker)
    return () => void this.workers.delete(worker)
  }

  readonly stop: Effect.Effect<void> = Effect.suspend(() => {
    this.isStopping = true
    return Effect.forEach([...this.workers], ({ stop }) => stop, { concurrency: "unbounded", discard: true })
  })
}

/** The group that a worker joins when it starts. */
export const Current = Context.Reference<WorkerGroup | undefined>("effect-raft/WorkerGroup", {
  defaultValue: () => undefined
})
