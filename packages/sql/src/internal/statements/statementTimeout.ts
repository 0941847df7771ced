/** The time limit of a statement, and the errors of a statement whose process was killed or crashed. */
import * as Millis from "effect-raft/shared/Millis"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Rejection } from "./protocol/statement.ts"

/** Overrides the `statementTimeout` option for one effect. */
export const StatementTimeout = Context.Reference<Duration.Input | undefined>("@effect-raft/sql/StatementTimeout", {
  defaultValue: () => undefined
})

/** The upper limit of a remote client's timeout: milliseconds, or the member's `statementTimeout`. */
export type Limit = number | "statementTimeout"

export const TimeoutLimit = Context.Reference<Limit>("@effect-raft/sql/TimeoutLimit", { defaultValue: () => Infinity })

/**
 * The milliseconds that each replayed statement of a transaction may take beyond the current timeout. The statement may
 * first have run under a longer timeout.
 */
export const ReplayAllowance = Context.Reference<number>("@effect-raft/sql/ReplayAllowance", { defaultValue: () => 0 })

/** A replay shorter than this many milliseconds ends before the watchdog can notice it. */
const minReplayCost = 10

/** A transaction that ran for this many milliseconds is slow enough to log a timeout. */
const minLoggedCost = 500

/** Allows extra time for replaying a transaction: four times `replayCost`, the duration of its first run. */
export const allowReplay = <A>(call: Effect.Effect<A>, replayCost: number): Effect.Effect<A> =>
  replayCost < minReplayCost ? call : Effect.provideService(call, ReplayAllowance, 4 * replayCost)

/** Converts the `statementTimeout` option to milliseconds. An invalid value is a defect. */
export const fromOption = (option: Duration.Input = "30 seconds"): Effect.Effect<number> =>
  Effect.sync(() => toMillis(option))

/** Throws if the timeout is invalid. */
export const toMillis = (timeout: Duration.Input, name = "statementTimeout"): number => {
  const millis = Millis.of(timeout)
  if (millis > 0) return millis
  throw new RangeError(`${name} must be a positive duration or Infinity, but is ${String(timeout)}`)
}

/** A fiber's `StatementTimeout` in milliseconds, if it has one. Throws if the timeout is invalid. */
export const overrideIn = (fiber: Fiber.Fiber<unknown, unknown>): number | undefined => {
  const override = fiber.getRef(StatementTimeout)
  return override === undefined ? undefined : toMillis(override)
}

/** `overrideIn` for the current fiber. An invalid timeout is a defect. */
export const currentOverride: Effect.Effect<number | undefined> = Effect.withFiber((fiber) =>
  Effect.succeed(overrideIn(fiber))
)

/** The timeout of a fiber's statements, in milliseconds. `fallback` is the `statementTimeout` option. */
export const timeoutIn = (fiber: Fiber.Fiber<unknown, unknown>, fallback: number): number => {
  const limit = fiber.getRef(TimeoutLimit)
  return Math.min(overrideIn(fiber) ?? fallback, limit === "statementTimeout" ? fallback : limit)
}

/**
 * The timeout to log with a fiber's write, or 0 for the default. A slow transaction gets twice `replayCost`, because
 * its statements may have had their own timeouts.
 */
export const timeoutToLog = (fiber: Fiber.Fiber<unknown, unknown>, replayCost = 0): number =>
  Math.max(timeoutIn(fiber, 0), replayCost < minLoggedCost ? 0 : 2 * replayCost)

/**
 * Whether a request should stop waiting for a log entry that has run for `entryMillis`. The limit is twice the timeout,
 * because the entry may be the request's own write, and may take longer than it did in its trial.
 */
export const isOverdue = (entryMillis: number, timeout: number): boolean => entryMillis > 2 * timeout

/** The defect of a call whose statement timed out or crashed its process. The call has changed nothing. */
export class StatementStopped extends Error {
  readonly rejection: Rejection
  constructor(rejection: Rejection) {
    super(rejection.message)
    this.rejection = rejection
  }
}

/** Turns `StatementStopped` into a result, because it is the caller's error and not the node's. */
export const catchStopped = <A, B, E, R>(
  effect: Effect.Effect<A, E, R>,
  onStopped: (rejection: Rejection) => B
): Effect.Effect<A | B, E, R> =>
  Effect.catchDefect(
    effect,
    (defect) => defect instanceof StatementStopped ? Effect.succeed(onStopped(defect.rejection)) : Effect.die(defect)
  )

/** `SQLITE_INTERRUPT`. */
export const interrupted = 9

export const timedOut = (millis: number): Rejection => ({
  errcode: interrupted,
  message: `the statement was cancelled after ${millis} ms and changed nothing. `
    + "To allow more time, set statementTimeout or provide Sql.StatementTimeout. "
    + "Over HTTP, the route's maxStatementTimeout also applies"
})

const heapAdvice = "Each call of a date, math or random function uses heap until its statement ends. " +
  "Process fewer rows per statement, or raise --max-old-space-size"

export const crashed = (cause: string): Rejection => ({
  errcode: 1,
  message: `the statement crashed SQLite or ran out of memory, and changed nothing (${cause})` +
    `${cause.includes("out of memory") ? `. ${heapAdvice}` : ""}`
})
