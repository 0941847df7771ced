/** How an outbox retries: its backoff, and the errors that stop it instead. */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Pull from "effect/Pull"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import * as Locks from "../../Locks.ts"
import { Fatal } from "../../RaftError.ts"
import * as Backoff from "../../shared/Backoff.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import type * as WatchObserver from "../service/watch/watchObserver.ts"
import { describe } from "../work/failureText.ts"
import { logError, warn } from "../work/handler.ts"

export const backoffLimits = { first: 1000, longest: 60_000 }

/** Exponential backoff from 1 second to 1 minute, which never ends. */
export const backoff = Schedule.addDelay(
  Schedule.forever,
  ({ attempt }) => Effect.succeed(Backoff.after(backoffLimits, attempt - 1))
)

/** The most crashes of an item. Without `retry`, a stream logs an error after as many failures. */
export const defaultAttempts = 10

const hour = 3_600_000

/**
 * The default before a dead letter: jittered backoff from 1 second to 5 minutes, which outlasts an outage of a day.
 *
 * At most an hour counts between two failures, which limits the effect of a step of the clock or of a time without a
 * worker. A worker that takes over spreads that time over all earlier failures, so more of it may count.
 */
export const forADay: Schedule.Schedule<void> = Schedule.fromStep(Effect.sync(() => {
  let failures = 0
  let elapsed = 0
  let previous = Infinity
  return (now: number) => {
    elapsed += Math.min(Math.max(0, now - previous), hour)
    previous = now
    if (elapsed >= 25 * hour) return Cause.done()
    const longest = Backoff.after({ first: 1000, longest: 300_000 }, failures++)
    return Effect.map(
      Random.nextBetween(0.75, 1),
      (part): [void, Duration.Duration] => [undefined, Duration.millis(Math.ceil(part * longest))]
    )
  }
}))

/** Ends a schedule when it throws, fails or interrupts itself, and logs the cause. Otherwise `next` would restart. */
export const endOnDefect = <Input, R>(
  name: string,
  schedule: Schedule.Schedule<unknown, Input, never, R>
): Schedule.Schedule<unknown, Input, never, R> => {
  const end = (cause: Cause.Cause<unknown>) =>
    Effect.andThen(
      logError(`the retry schedule of ${name} ended with a defect`, cause),
      Cause.done()
    )
  return Schedule.fromStep(Effect.map(
    Schedule.toStep(schedule),
    (step) => (now: number, input: Input) =>
      Effect.catchCauseIf(Effect.suspend(() => step(now, input)), (cause) => !Pull.isDoneCause(cause), end)
  ))
}

/** Handles a `Fatal` error. A failure stops the outbox, and a success allows a retry. */
export type OnFatal = (error: Fatal) => Effect.Effect<unknown, Fatal, Locks.Locks>

/**
 * Fails if a node that serves `Locks` or a watched query has stopped. A `Fatal` error from `work` is not enough
 * evidence, because `work` may call an unrelated node. This function therefore reruns the queries and sends a `Renew`.
 * The `Renew` has no effect, because no lock has token 0.
 */
export const failIfStopped = (watches: WatchObserver.WatchObserver): OnFatal => () => {
  const renew = Locks.Locks.use((locks) => locks.Renew({ name: "", token: 0, millis: 1 }))
  const keepFatal = (error: unknown) => error instanceof Fatal ? Effect.fail(error) : Effect.void
  return Effect.andThen(Effect.catch(renew, keepFatal), Effect.catch(watches.probe, keepFatal))
}

/** Retries an effect on a schedule, and returns the exit of its last attempt. Fails only if `onFatal` fails. */
export const retryOn = Effect.fnUntraced(function*<A, E, R, R2>(
  what: string,
  effect: Effect.Effect<A, E, R>,
  schedule: Schedule.Schedule<unknown, Cause.Cause<E>, never, R2>,
  onFatal: OnFatal
): Effect.fn.Return<Exit.Exit<A, E>, Fatal, R | R2 | Locks.Locks> {
  const step = yield* Schedule.toStepWithSleep(schedule)
  while (true) {
    const exit = yield* Effect.exit(effect)
    if (Exit.isSuccess(exit)) return exit
    const error = Option.getOrUndefined(Cause.findErrorOption(exit.cause))
    if (error instanceof Fatal) yield* onFatal(error)
    yield* warn(`${what} failed`, describe(exit.cause).printable)
    const continues = yield* Pull.catchDone(Effect.as(step(exit.cause), true), () => Effect.succeed(false))
    if (!continues) return exit
  }
})

/**
 * Retries an effect until it succeeds. The backoff resets if an attempt runs for a minute before it fails. Fails only
 * if `onFatal` fails.
 */
export const retryForever = <A, E, R>(
  what: string,
  effect: Effect.Effect<A, E, R>,
  onFatal: OnFatal = Effect.fail
): Effect.Effect<A, Fatal, R | Locks.Locks> =>
  Effect.suspend(() => {
    const delays = new Backoff.Backoff(backoffLimits)
    const schedule = Schedule.addDelay(Schedule.forever, () => Effect.map(Monotonic.now, (now) => delays.failed(now)))
    return Effect.flatMap(retryOn(what, effect, schedule, onFatal), Effect.orDie)
  })
