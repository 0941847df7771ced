/** One claim of a cron job: its attempts, and what the job's record says before and after them. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import type * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { Lost } from "../../Locks.ts"
import type { RequestError } from "../../Replicated.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import { releaseBestEffort } from "../coordination/bestEffortRelease.ts"
import { workUnder } from "../coordination/lockLease.ts"
import { describe } from "../work/failureText.ts"
import * as Handler from "../work/handler.ts"
import type { Gate } from "../work/shutdown.ts"
import { persistently, read, write } from "./cronClient.ts"
import * as Gaps from "./cronGaps.ts"
import * as Occurrences from "./cronOccurrences.ts"
import * as CronRecord from "./cronRecord.ts"
import { ReplicatedCron } from "./cronService.ts"

/** A job with its defaults filled in. Durations are in milliseconds. */
export interface Job<E, R> extends Handler.Limits {
  readonly name: string
  readonly cron: Cron.Cron
  readonly execute: (scheduled: DateTime.Utc, context: Handler.RunContext) => Handler.HandlerResult<E, R>
  readonly catchUp: "all" | "latest" | "none"
  readonly retry: Schedule.Schedule<unknown, Cause.Cause<E>>
  readonly lease: number
}

/** An occurrence, and the claim under which it runs; see `CronRecord.Run`. */
export interface Due {
  readonly claim: number
  readonly at: number
  /** The occurrences that the claim skips. */
  readonly gap?: CronRecord.Gap | undefined
}

/** How many attempts an occurrence gets by default. It also gets at most this many that end with an expired lease. */
const maxAttempts = 6

export const defaultRetry = Schedule.upTo(Schedule.exponential("1 second"), { times: maxAttempts - 1 })

const wallClock = Effect.map(Clock.currentTimeMillis, Math.floor)

/** A run without a timeout is reported after this many milliseconds at the earliest. */
const longRun = 15 * 60_000

/** A default timeout would end correct long runs. A hung run stops its job, though, and must not do so silently. */
const warnIfLong = Effect.fnUntraced(function*(name: string, cron: Cron.Cron, id: string) {
  const now = yield* wallClock
  yield* Effect.sleep(Math.max(longRun, Occurrences.after(cron, now) - now))
  yield* Handler.warn(`the cron job ${name} still runs ${id}, and later occurrences wait. If it hangs, set \`timeout\``)
  return yield* Effect.never
})

/** Runs `execute` until it succeeds or its retries end. Returns the last cause if they do. */
const attempt = <E, R>({ cron, execute, name, retry, timeout }: Job<E, R>, at: number, gate: Gate) => {
  const id = Occurrences.idOf(at)
  const handler = Effect.scoped(Handler.call((context) => execute(DateTime.makeUnsafe(at), context)))
  const run = timeout === Infinity
    ? Effect.raceFirst(handler, warnIfLong(name, cron, id))
    : Handler.within(handler, timeout)
  return gate.enter.pipe(
    Effect.andThen(Handler.observed({ kind: "cron job", name }, id, run)),
    Effect.sandbox,
    // A shutdown does not wait for the next attempt.
    Effect.tapError((cause) =>
      Effect.andThen(Handler.warn(`the cron job ${name} failed for ${id}`, describe(cause).printable), gate.leave)
    ),
    Effect.retry(retry),
    Effect.as(undefined),
    Effect.catch((cause) => Effect.succeed(describe(cause).whole)),
    Effect.catchDefect((defect) => Effect.succeed(`its retry schedule threw: ${describe(Cause.die(defect)).whole}`))
  )
}

/** Why an unfinished run is not repeated; undefined if it is. */
const obstacleOf = <E, R>({ catchUp, cron }: Job<E, R>, run: CronRecord.Run, now: number): string | undefined => {
  if (run.unreleased >= maxAttempts) return `${Handler.leaseExpired}, in each of ${run.unreleased} attempts`
  return Occurrences.isOutdated(cron, catchUp, run, now) ? "it was left unfinished for more than a day" : undefined
}

/** Runs an occurrence if this process wins the claim. A claim whose response is lost expires with its lease. */
export const claimAndRun = Effect.fnUntraced(function*<E, R>(job: Job<E, R>, due: Due, isRepeat: boolean, gate: Gate) {
  const { lease: millis, name } = job
  const jobs = yield* ReplicatedCron
  const { at, claim, gap } = due
  yield* gate.enter
  const since = yield* Monotonic.now
  const token = yield* jobs.Claim({ name, at: claim, millis })
  if (token === 0) return
  let isFinished = false
  /** The record to store if a shutdown interrupts the run. */
  let unwritten: CronRecord.CronRecord | undefined
  const work = Effect.gen(function*() {
    const before = Gaps.withClaim(yield* persistently(name, read(CronRecord.record, name)), claim, gap)
    const now = yield* wallClock
    // A claim without a record comes from 0.6.0, or from a process that died right after it.
    const earlier = before.run?.claim === claim
      ? before.run
      : { at, claim, startedAt: isRepeat ? at : now, unreleased: 0, hasEnded: false }
    if (earlier.hasEnded) return void (isFinished = true)
    const run = { ...earlier, startedAt: now }
    let why = obstacleOf(job, earlier, now)
    if (why === undefined) {
      unwritten = { ...before, run }
      // Count the attempt first, because a process that dies cannot.
      yield* persistently(
        name,
        write(CronRecord.record, name, { ...before, run: { ...run, unreleased: run.unreleased + 1 } })
      )
      why = yield* attempt(job, run.at, gate)
    }
    isFinished = true
    unwritten = CronRecord.ended(before, run, yield* wallClock, why)
    if (why !== undefined) yield* Handler.reportFailure({ kind: "cron job", name }, Occurrences.idOf(run.at), why)
    yield* persistently(name, write(CronRecord.record, name, unwritten))
    unwritten = undefined
  })
  const renewal = { send: jobs.Renew, lost: (): Lost | RequestError => new Lost({ lock: name }) }
  const release = Effect.suspend(() => jobs.Release({ name, at: claim, token, isFinished }))
  const store = Effect.suspend(() => unwritten === undefined ? Effect.void : write(CronRecord.record, name, unwritten))
  yield* workUnder({ name, token, millis, since }, renewal, () => work).pipe(
    Effect.catchTag("Lost", () => {
      unwritten = undefined
      return Handler.warn(`the cron job ${name} lost its lease on ${Occurrences.idOf(at)}, which may run again`)
    }),
    Effect.andThen(persistently(name, release)),
    Effect.onInterrupt(() => Effect.andThen(releaseBestEffort(store), releaseBestEffort(release)))
  )
}, (run, _job, _due, _isRepeat, gate) => Effect.ensuring(run, gate.leave))
