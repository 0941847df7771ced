/**
 * Finds the queues that a commit has changed. All queues share one table, so a notification does not say which. One
 * query answers that for all waiting queues of a process, and only those with a new due time wake up.
 */
import * as Polling from "effect-raft/shared/Polling"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { SqlClient } from "effect/sql"
import * as Stream from "effect/Stream"
import { Consistency } from "../connection/connection.ts"
import { type Dispatcher, retryDelay } from "./dispatcher.ts"
import type { JobTable } from "./jobTable.ts"
import * as MemberFeed from "./memberFeed.ts"

/** Notifications cause at most one query in this many milliseconds. */
const changeInterval = 20

/** The same for the writes that leave no job waiting. Those matter only for the times at which their locks expire. */
const quietInterval = 1000

const pause = (millis: number) =>
  Effect.clockWith((clock) => Polling.isTestClock(clock) ? Effect.void : Effect.sleep(millis))

export class DueWatcher {
  readonly #table: JobTable
  readonly #pollInterval: number
  readonly #isRequested = Latch.makeUnsafe()
  readonly dispatchers = new Map<string, Dispatcher>()

  constructor(table: JobTable, pollInterval: number) {
    this.#table = table
    this.#pollInterval = pollInterval
  }

  /** Requests a query for the dispatchers that wait for one. */
  readonly request = (): void => void this.#isRequested.openUnsafe()

  /** Reports a change by this process, so that a client over HTTP need not wait for its next poll. */
  wake(queue: string): void {
    this.dispatchers.get(queue)?.invalidate()
    this.request()
  }

  /** Reports that this process offers a job that is due. */
  readonly expectJob = (queue: string): void => this.dispatchers.get(queue)?.expectJob()

  /** Reports that the table may have changed. */
  readonly onChange: Effect.Effect<void> = Effect.sync(() => {
    for (const dispatcher of this.dispatchers.values()) dispatcher.invalidate()
    this.request()
  })

  /** Runs the queries, and requests them when the table changes. */
  watch(sql: SqlClient.SqlClient): Effect.Effect<void> {
    const feed = MemberFeed.find(sql)
    const { name } = this.#table
    const report = (interval: number) => Effect.andThen(this.onChange, pause(interval))
    if (feed === undefined) {
      return Effect.raceFirst(this.run(), Stream.runDrain(sql.reactive([name], report(changeInterval))))
    }
    const changed = Latch.makeUnsafe()
    const changedQuietly = Latch.makeUnsafe()
    const follow = (latch: Latch.Latch, interval: number) =>
      Effect.forever(latch.await.pipe(
        // The notification comes from inside the apply pipeline, which a query must not enter again.
        Effect.andThen(Effect.yieldNow),
        Effect.andThen(latch.close),
        Effect.andThen(report(interval))
      ))
    // On a member a stale read is enough, because every write that it misses causes another notification.
    const queries = Effect.provideService(this.run(), Consistency, { consistency: "stale" })
    return Effect.acquireUseRelease(
      Effect.sync(() => feed.watch(name, (isQuiet) => (isQuiet ? changedQuietly : changed).openUnsafe())),
      () => Effect.raceAllFirst([queries, follow(changed, changeInterval), follow(changedQuietly, quietInterval)]),
      (cancel) => Effect.sync(cancel)
    )
  }

  run(): Effect.Effect<never> {
    let hasWarned = false
    const step = Effect.map(this.#step(), () => hasWarned = false)
    const polling = Polling.every(this.#pollInterval, this.onChange)
    return Effect.raceFirst(
      polling,
      Effect.forever(Effect.catchCause(step, (cause) => {
        const warn = hasWarned ? Effect.void : Effect.logWarning("SqlQueue cannot take jobs, and keeps trying", cause)
        hasWarned = true
        return Effect.andThen(warn, Effect.delay(this.onChange, retryDelay))
      }))
    )
  }

  #step() {
    return Effect.gen({ self: this }, function*() {
      yield* this.#isRequested.await
      this.#isRequested.closeUnsafe()
      const waiting = [...this.dispatchers].filter(([, { needsDue }]) => needsDue)
        .map(([queue, dispatcher]) => ({ queue, report: dispatcher.expectDue() }))
      if (waiting.length === 0) return
      const dueOf = yield* this.#table.dueOf(waiting.map(({ queue }) => queue))
      for (const { queue, report } of waiting) report(dueOf(queue))
    })
  }
}
