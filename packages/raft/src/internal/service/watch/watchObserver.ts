/**
 * Lets a stream's consumer restart the watches that feed the stream, even if stream operators lie in between.
 *
 * A watch emits only results that differ from its previous one. `Outbox`, for example, removes each result from the
 * state after processing it. If the next result is equal, the watch emits nothing, and `Outbox` would miss it. The
 * consumer cannot restart its whole stream instead, because other sources would repeat or lose elements.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"

interface Watch {
  /** Queries the current result. */
  readonly current: Effect.Effect<Option.Option<unknown>, unknown>
  /** Open while the watch must restart. */
  readonly restart: Latch.Latch
  /** The last emitted result; null before the first. */
  last: unknown
  /** Whether the watch has emitted a result since `mark`. */
  hasEmitted: boolean
  /** Whether the consumer has received `last`, or the final element if `last` is an array. */
  isConsumed: boolean
  /** How long the consumer has waited for elements while this watch emitted nothing, in milliseconds. */
  silentFor: number
}

export class WatchObserver {
  private readonly watches = new Set<Watch>()
  /** The number of consecutive results that were equal to the previous result of their watch. */
  repeats = 0

  /** Records that the consumer starts to process an element, after waiting `waited` milliseconds for it. */
  mark(element: unknown, waited: number): void {
    for (const watch of this.watches) {
      if (!watch.hasEmitted) watch.silentFor += waited
      watch.hasEmitted = false
      const { last } = watch
      watch.isConsumed ||= Equal.equals(last, element) || Array.isArray(last) && Equal.equals(last.at(-1), element)
    }
  }

  /** Restarts each watch whose last result the consumer has received, so that the watch emits its current result. */
  restartConsumed(): void {
    for (const { isConsumed, restart } of this.watches) if (isConsumed) restart.openUnsafe()
  }

  /**
   * Restarts the stream's only watch, if it has emitted nothing since `mark` and `silentFor` has reached `limit`. This
   * covers a watch whose results are transformed, so that `mark` does not recognize them.
   *
   * With several watches, the source of a transformed element is unknown, so none is restarted. Restarting the wrong
   * input of `Stream.zipLatest` would repeat an element that was already processed.
   */
  restartSilent(limit: number): void {
    const [watch] = this.watches
    if (watch === undefined || this.watches.size > 1) return
    if (watch.hasEmitted || watch.last === null || watch.silentFor < limit) return
    // Reset the time, because another restart would interrupt the query that this restart begins.
    watch.silentFor = 0
    watch.restart.openUnsafe()
  }

  /** Runs the query of each watch, and fails if one of the queries fails. */
  readonly probe: Effect.Effect<void, unknown> = Effect.suspend(() =>
    Effect.forEach([...this.watches], ({ current }) => current, { discard: true })
  )

  /**
   * Finds the watch that last emitted `element`, re-runs its query, and returns whether the result has changed. Returns
   * false if there is no such watch or the query fails.
   */
  isOutdated(element: unknown): Effect.Effect<boolean> {
    return Effect.suspend(() => {
      const source = [...this.watches].find(({ last }) => Equal.equals(last, element))
      return source === undefined ? Effect.succeed(false) : source.current.pipe(
        Effect.map(Option.exists((result) => !Equal.equals(result, element))),
        Effect.orElseSucceed(() => false)
      )
    })
  }

  /** Registers a watch while it runs. The watch remains pull-based, so it emits no result that is already outdated. */
  observe<E>(results: Stream.Stream<unknown, E>): Stream.Stream<unknown, E> {
    return Stream.suspend(() => {
      const [current, restart] = [Stream.runHead(results), Latch.makeUnsafe()]
      const watch: Watch = { current, restart, last: null, hasEmitted: false, isConsumed: false, silentFor: 0 }
      this.watches.add(watch)
      const end = Effect.andThen(restart.await, Cause.done())
      const untilRestart = Stream.transformPull(
        results,
        (pull) => Effect.as(restart.close, Effect.raceFirst(end, pull))
      )
      return Stream.forever(untilRestart).pipe(
        Stream.tap((result) => Effect.sync(() => this.record(watch, result))),
        Stream.ensuring(Effect.sync(() => this.watches.delete(watch)))
      )
    })
  }

  private record(watch: Watch, result: unknown): void {
    this.repeats = result !== null && Equal.equals(result, watch.last) ? this.repeats + 1 : 0
    watch.last = result
    watch.hasEmitted = true
    watch.isConsumed = false
    watch.silentFor = 0
    watch.restart.closeUnsafe()
  }
}

/** The observer of the watches in the current stream, if its consumer provides one. */
export const Current = Context.Reference<WatchObserver | undefined>("effect-raft/WatchObserver", {
  defaultValue: () => undefined
})
