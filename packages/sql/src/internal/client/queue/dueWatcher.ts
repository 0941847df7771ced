/**
 * Finds the queues that a commit has changed. All queues share one table, so a notification does not say which. One
 * query answers that for all waiting queues of a process, and only those with a new due time wake up.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Dispatcher, retryDelay } from "./dispatcher.ts"
import type { JobTable } from "./jobTable.ts"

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

  /** Reports that the table may have changed. */
  readonly onChange: Effect.Effect<void> = Effect.sync(() => {
    for (const dispatcher of this.dispatchers.values()) dispatcher.invalidate()
    this.request()
  })

  run(): Effect.Effect<never> {
    let hasWarned = false
    const step = Effect.map(this.#step(), () => hasWarned = false)
    const polling = Effect.forever(Effect.delay(this.onChange, this.#pollInterval))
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
