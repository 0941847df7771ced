/**
 * Cron jobs for a cluster: one process claims each occurrence, and another runs it again if that process dies.
 *
 * Start each job on every process with `make`. A job writes nothing to the log between occurrences. `RaftNode` always
 * hosts the service; with `Replicated.node`, list `ReplicatedCron.layer`.
 *
 * @since 0.6.0
 */
import type * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import type * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import { releaseBestEffort } from "./internal/coordination/bestEffortRelease.ts"
import * as Occurrences from "./internal/coordination/cronOccurrences.ts"
import * as CronState from "./internal/coordination/cronState.ts"
import { millisOf, workUnder } from "./internal/coordination/lockLease.ts"
import * as LockState from "./internal/coordination/lockState.ts"
import { withGuardedLoggers } from "./internal/primitives/safeLoggers.ts"
import { Lost } from "./Locks.ts"
import * as Replicated from "./Replicated.ts"
import * as Millis from "./shared/Millis.ts"
import * as Monotonic from "./shared/Monotonic.ts"

const named = { name: Schema.String }

/**
 * The replicated service that records the progress of each job. `make` is built on it. A remote process provides it
 * with `Replicated.client([ReplicatedCron.ReplicatedCron], …)`.
 *
 * @category services
 * @since 0.6.0
 */
export class ReplicatedCron extends Replicated.Service<ReplicatedCron>()("effect-raft/Cron", {
  state: CronState.State,
  commands: {
    /** Records a new or changed schedule, and returns the Unix time from which its occurrences count. */
    Register: Replicated.command({
      payload: { ...named, schedule: Schema.String, since: Schema.Int },
      success: Schema.Int
    }),
    /** Claims the occurrence `at` for `millis` milliseconds. Returns a token, or 0 if the claim is rejected. */
    Claim: Replicated.command({ payload: { ...named, at: Schema.Int, millis: Schema.Int }, success: Schema.Int }),
    /** Renews a claim for `millis` milliseconds from now. */
    Renew: Replicated.command({ payload: { ...named, token: Schema.Int, millis: Schema.Int }, error: Lost }),
    /** Releases a claim. An unfinished occurrence can then be claimed again. */
    Release: Replicated.command({
      payload: { ...named, at: Schema.Int, token: Schema.Int, isFinished: Schema.Boolean }
    })
  },
  queries: {
    /** A job's last claimed occurrence, as a Unix time in milliseconds, and whether it is running or finished. */
    Status: Replicated.query({ payload: named, success: CronState.Status })
  }
}) {}

/**
 * The layer that hosts the `ReplicatedCron` service on a node. It needs neither SQL nor `Locks`.
 *
 * @category layers
 * @since 0.6.0
 */
export const layer: Replicated.NodeLayer<ReplicatedCron> = ReplicatedCron.toLayer(
  CronState.initial,
  {
    Register: (state, { name, schedule, since }) => CronState.register(state, name, schedule, since),
    Claim: (state, request, _, now) => CronState.claim(state, request, now),
    Renew: (state, { millis, name, token }, _, now) =>
      LockState.find(state.locks, name)?.token === token
        ? [{ ...state, locks: LockState.renew(state.locks, name, now + millis) }, undefined]
        : Result.fail(new Lost({ lock: name })),
    Release: (state, request, _, now) => [CronState.release(state, request, now), undefined],
    Status: (state, { name }) => CronState.status(state, name)
  },
  {
    due: ({ locks }) => LockState.due(locks),
    onDue: (state, now) => ({ ...state, locks: LockState.onDue(state.locks, now) })
  }
)

/**
 * The definition of a cron job.
 *
 * @category models
 * @since 0.6.0
 */
export interface Options<E, R> {
  /** Identifies the job in the cluster. A job with a new name starts without history. */
  readonly name: string
  /** The schedule. Without a time zone it uses UTC, on every machine. */
  readonly cron: Cron.Cron
  /** The work. A function receives the occurrence's scheduled time, which can serve as an idempotency key. */
  readonly execute: Effect.Effect<unknown, E, R> | ((scheduled: DateTime.Utc) => Effect.Effect<unknown, E, R>)
  /**
   * Which occurrences run after they were missed during an outage or a long run: `"all"` in order, only the `"latest"`,
   * or `"none"`, which also skips the latest if it is over a minute late. Default: `"latest"`.
   */
  readonly catchUp?: "all" | "latest" | "none" | undefined
  /**
   * When to retry `execute` after a failure or a defect. The schedule receives the cause of each failure. When it ends,
   * the job logs an error and continues with the next occurrence. Default: 5 retries, with exponential backoff from 1
   * to 16 seconds.
   */
  readonly retry?: Schedule.Schedule<unknown, Cause.Cause<NoInfer<E>>> | undefined
  /** How long a dead process keeps its claim. The lease is renewed during a run. Default: 10 seconds. */
  readonly lease?: Duration.Input | undefined
  /** How long a shutdown waits for a run, before it interrupts the run and releases the claim. Default: 5 seconds. */
  readonly shutdownTimeout?: Duration.Input | undefined
}

const defaultRetry = Schedule.upTo(Schedule.exponential("1 second"), { times: 5 })

/** How often a waiting job reads the clock, which may be adjusted, and the skew that it reports. In milliseconds. */
const clockTolerance = 60_000

const warn = (...message: ReadonlyArray<unknown>) => withGuardedLoggers(Effect.logWarning(...message))

const iso = (time: number): string => DateTime.formatIso(DateTime.makeUnsafe(time))

/** Retries every second until the node stops. Warns at the third failure, and then after every 60 more. */
const persistently = <A, R>(name: string, request: Effect.Effect<A, Replicated.RequestError, R>) =>
  Effect.suspend(() => {
    let failures = 0
    return request.pipe(
      Effect.tapError(({ message }) =>
        ++failures % 60 === 3 ? warn(`the cron job ${name} is waiting for the cluster: ${message}`) : Effect.void
      ),
      Effect.retry({ while: ({ _tag }) => _tag !== "Fatal", schedule: Schedule.spaced("1 second") })
    )
  })

const sleepUntil = Effect.fnUntraced(function*(time: number) {
  for (let now = yield* Clock.currentTimeMillis; now < time; now = yield* Clock.currentTimeMillis) {
    yield* Effect.sleep(Math.min(clockTolerance, time - now))
  }
})

/** Waits until an occurrence is due and unclaimed, and returns it. Occurrences up to `since` do not count. */
const awaitDue = Effect.fnUntraced(function*<E, R>({ catchUp = "latest", cron, name }: Options<E, R>, since: number) {
  const jobs = yield* ReplicatedCron
  const until = (holds: (status: CronState.Status) => boolean) =>
    Replicated.watch(ReplicatedCron, "Status", { name }).pipe(Stream.filter(holds), Stream.runHead)
  while (true) {
    const { isFinished, isRunning, last } = yield* jobs.Status({ name })
    if (isRunning) {
      yield* until((status) => !status.isRunning)
      continue
    }
    if (!isFinished) return last
    const [from, now] = [Math.max(last, since), yield* Clock.currentTimeMillis]
    if (from > now + clockTolerance) {
      yield* warn(`the cron job ${name} has reached ${iso(from)}, but it is ${iso(now)}. Check the machines' clocks`)
    }
    const at = Occurrences.select(cron, catchUp, from, now)
    if (at <= now) return at
    // A process with another clock or schedule may claim an occurrence meanwhile, and then die.
    yield* Effect.raceFirst(sleepUntil(at), until((status) => status.last !== last))
  }
})

/** Runs `execute` until it succeeds or its retries end. */
const executeAt = <E, R>({ execute, name, retry = defaultRetry }: Options<E, R>, at: number) =>
  Effect.suspend(() => Effect.isEffect(execute) ? execute : execute(DateTime.makeUnsafe(at))).pipe(
    Effect.scoped,
    Effect.sandbox,
    Effect.tapError((cause) => warn(`the cron job ${name} failed for ${iso(at)}`, cause)),
    Effect.retry(retry),
    Effect.catchCause(() => withGuardedLoggers(Effect.logError(`the cron job ${name} gave up on ${iso(at)}`)))
  )

/** Runs an occurrence if this process wins the claim. A claim whose response is lost expires with its lease. */
const claimAndRun = Effect.fnUntraced(function*<E, R>(options: Options<E, R>, at: number, millis: number) {
  const [{ name }, jobs, since] = [options, yield* ReplicatedCron, yield* Monotonic.now]
  const token = yield* jobs.Claim({ name, at, millis })
  if (token === 0) return
  let isFinished = false
  const work = () => Effect.map(executeAt(options, at), () => isFinished = true)
  const renewal = { send: jobs.Renew, lost: (): Lost | Replicated.RequestError => new Lost({ lock: name }) }
  const release = Effect.suspend(() => jobs.Release({ name, at, token, isFinished }))
  yield* workUnder({ name, token, millis, since }, renewal, work).pipe(
    Effect.catchTag("Lost", () => warn(`the cron job ${name} lost its claim on ${iso(at)}, which will run again`)),
    Effect.andThen(persistently(name, release)),
    Effect.onInterrupt(() => releaseBestEffort(release))
  )
})

/** Delays the interruption of an effect by up to `millis` milliseconds. */
const withGracePeriod = <A, E, R>(effect: Effect.Effect<A, E, R>, millis: number) =>
  Effect.acquireUseRelease(
    Effect.forkChild(effect),
    Fiber.join,
    (fiber) => Effect.andThen(Effect.timeoutOption(Fiber.await(fiber), millis), Fiber.interrupt(fiber))
  )

/**
 * A layer that runs a cron job. Provide it on every process; one of them runs each occurrence.
 *
 * Occurrences run in order, one at a time. If a process dies or is partitioned during a run, another process repeats
 * the occurrence, so make `execute` idempotent. A new or changed schedule counts from when its first process starts.
 *
 * Outside UTC, Effect's rules for daylight saving time apply. In Berlin, they have these effects:
 *
 * | job | spring | autumn |
 * | --- | --- | --- |
 * | `30 2 * * *` | runs at 3:30 | runs once, at the first 2:30 |
 * | `0,30 2 * * *` | runs once, at 3:00 | runs at 2:00 and 2:30, once each |
 * | `0 * * * *` | runs every hour | skips the second 2:00 |
 *
 * **Example** (A nightly report)
 *
 * ```ts
 * const Report = ReplicatedCron.make({
 *   name: "report",
 *   cron: Cron.parseUnsafe("0 4 * * *", "Europe/Berlin"),
 *   execute: (scheduled) => sendReport(scheduled)
 * })
 * ```
 *
 * @category layers
 * @since 0.6.0
 */
export const make = <E, R>(options: Options<E, R>): Layer.Layer<never, never, ReplicatedCron | Exclude<R, Scope>> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const { cron, lease = "10 seconds", name, shutdownTimeout = "5 seconds" } = options
    const [millis, grace, schedule] = [millisOf(lease), Millis.ofUnsafe(shutdownTimeout), Occurrences.keyOf(cron)]
    const [jobs, now] = [yield* ReplicatedCron, Math.floor(yield* Clock.currentTimeMillis)]
    if (Result.isFailure(Result.try(() => Occurrences.after(cron, now)))) {
      return yield* Effect.die(new RangeError(`the schedule of the cron job ${name} never occurs: ${schedule}`))
    }
    const register = Effect.flatMap(
      jobs.Status({ name }),
      (job) => job.schedule === schedule ? Effect.succeed(job.since) : jobs.Register({ name, schedule, since: now })
    )
    const runNext = (since: number) =>
      Effect.flatMap(awaitDue(options, since), (at) => withGracePeriod(claimAndRun(options, at, millis), grace))
    yield* persistently(name, register).pipe(
      // During a rolling deploy, a process that started later may register first.
      Effect.flatMap((since) => Effect.forever(persistently(name, runNext(Math.min(since, now))))),
      Effect.tapDefect((defect) => withGuardedLoggers(Effect.logError(`the cron job ${name} stopped`, defect))),
      Effect.forkScoped
    )
  }))
