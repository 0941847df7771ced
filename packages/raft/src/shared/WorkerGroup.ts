/**
 * The queue workers, cron jobs and outboxes of one runtime. A handler may use any service through the runtime, so the
 * running work must finish before the first layer is released.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export interface Worker {
  readonly isBusy: () => boolean
  /** Waits for the running work, for at most its `shutdownTimeout`. */
  readonly finish: Effect.Effect<void>
}

/** A finalizer may offer a job and wait for it. Workers therefore resume if a release takes this many milliseconds. */
const resumeDelay = 1000

export class WorkerGroup {
  private readonly workers = new Set<Worker>()
  readonly mayStart: Latch.Latch = Latch.makeUnsafe(true)
  /** The opposite of `mayStart`, because a fiber can wait only for a latch to open. */
  readonly isPaused: Latch.Latch = Latch.makeUnsafe()

  get isBusy(): boolean {
    return [...this.workers].some((worker) => worker.isBusy())
  }

  /** Returns the function that removes the worker again. */
  add(worker: Worker): () => void {
    this.workers.add(worker)
    return () => void this.workers.delete(worker)
  }

  /** Waits for the running work, and then runs `release`. No new work starts, unless `release` seems to wait for it. */
  stopBefore(release: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      yield* Effect.andThen(this.mayStart.close, this.isPaused.open)
      const busy = [...this.workers].filter((worker) => worker.isBusy())
      yield* Effect.forEach(busy, ({ finish }) => finish, { concurrency: "unbounded", discard: true })
      const resume = Effect.andThen(this.isPaused.close, this.mayStart.open)
      const resuming = Effect.andThen(Effect.delay(resume, resumeDelay), Effect.never)
      yield* Effect.raceFirst(Effect.uninterruptible(release), resuming)
    })
  }
}

/** The group that a worker joins when it starts. */
export const Current = Context.Reference<WorkerGroup | undefined>("effect-raft/WorkerGroup", {
  defaultValue: () => undefined
})
