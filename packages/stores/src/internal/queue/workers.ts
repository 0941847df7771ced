/** Queue workers: take an element, renew its lease during processing, and report the result. */
import * as Replicated from "effect-raft/Replicated"
import * as Json from "effect-raft/shared/Json"
import * as Turns from "effect-raft/shared/Turns"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { millisOf } from "../durations.ts"
import * as FeatureGate from "../featureGate.ts"
import * as LeaseRequests from "../leaseRequests.ts"
import { orFallback, withRetries } from "../retry.ts"
import { call } from "./queueRequests.ts"
import type { Payload } from "./queuesApi.ts"
import { Queues } from "./queuesService.ts"

type Take = PersistedQueue.PersistedQueueStore["Service"]["take"]
type Options = Parameters<Take>[0]

/** The maximum length of a stored failure reason, in characters. */
const maxFailureLength = 1000

/** Maps the handler's exit to the element's result. */
const resultOf = Effect.fnUntraced(function*(
  exit: Exit.Exit<unknown, unknown>,
  attempts: number,
  { maxAttempts, retryDelay }: Options
): Effect.fn.Return<Omit<Payload<"Settle">, "ticket">> {
  if (exit._tag === "Success") return { result: "done", delay: 0 }
  const failure = Cause.pretty(exit.cause).slice(0, maxFailureLength)
  if (PersistedQueue.isDeadLetterCause(exit.cause)) return { result: "failed", delay: 0, failure }
  if (Cause.hasInterruptsOnly(exit.cause)) return { result: "returned", delay: 0 }
  if (attempts < maxAttempts || Number.isNaN(maxAttempts)) {
    return { result: "retry", delay: millisOf(yield* retryDelay(attempts)), failure }
  }
  // Send a positive `delay` with the failure, so that the element is retried if an earlier attempt is refunded.
  const delay = attempts > 1 ? Math.max(1, millisOf(yield* retryDelay(attempts - 1))) : 0
  return { result: "failed", delay, failure }
})

/** How long an interrupted worker waits for a response, in milliseconds. Its process may be shutting down. */
const shutdownTimeout = 1000

/**
 * How much one slow response can extend a lease, in milliseconds. The extension is capped because the delay may come
 * from a pause of this process rather than a slow cluster.
 */
const maxExtension = 30_000

/** How many workers of a process may request elements of one queue at a time, while that queue has a backlog. */
const maxRequests = 64

/** The workers of this process. */
export class Workers {
  private readonly queues: Queues["Service"]
  private readonly lease: number
  /** The lease duration that the next worker requests, computed from the latest round-trip time. */
  private latestLease: number
  /**
   * Limits the requests per queue. During a backlog, concurrent requests share commits. Otherwise one worker requests
   * at a time, and the others wait here, which takes no log entries.
   */
  private readonly semaphores = new Map<string, Semaphore.Semaphore>()
  /** Tries to enable refunds of unused attempts, and returns whether they are enabled. */
  private readonly enableRefunds: ReturnType<typeof FeatureGate.make>

  constructor(queues: Queues["Service"], lease: number) {
    this.queues = queues
    this.lease = lease
    this.latestLease = lease
    this.enableRefunds = FeatureGate.make(queues, "EnableRefunds")
  }

  /** Waits for an element, which this worker holds until the scope closes. */
  readonly take: Take = Effect.fnUntraced({ self: this }, function*(options) {
    const { maxAttempts, name } = options
    // If no attempts are allowed, wait forever, as Effect's stores do.
    if (maxAttempts <= 0) return yield* Effect.never
    return yield* Effect.uninterruptibleMask(Effect.fnUntraced({ self: this }, function*(restore) {
      const leaseTicket = yield* Turns.leaseTicket((ticket) =>
        orFallback(this.queues.Leave({ queue: name, ticket }), Effect.void)
      )
      let hasRequested = false
      const next = Effect.suspend(() => {
        hasRequested = true
        return this.next(options, leaseTicket)
      })
      const { attempts, id, lease, text } = yield* Effect.onInterrupt(
        restore(this.semaphoreOf(name).withPermits(1)(next)),
        () => hasRequested ? this.leave(name, leaseTicket.current()) : Effect.void
      )
      const ticket = leaseTicket.current()
      // Renewal continues until the cluster has recorded the result.
      yield* Effect.forkScoped(Effect.interruptible(this.renew(ticket, lease)))
      yield* Effect.addFinalizer((exit) =>
        Effect.flatMap(resultOf(exit, attempts, options), (outcome) => this.settle({ ticket, ...outcome })).pipe(
          // If the result cannot be recorded, only warn. The lease expires, and the cluster redelivers the element.
          Effect.catchCause((cause) => Effect.logWarning(`${name} will deliver ${id} again`, cause))
        )
      )
      const element: unknown = Json.parse(text)
      return { id, attempts, element }
    }))
  })

  /** Requests an element until one is available. An outage only delays the worker. */
  private readonly next = Effect.fnUntraced(
    { self: this },
    function*({ maxAttempts, name }: Options, ticket: Turns.LeaseTicket<Replicated.RequestError>) {
      const { queues } = this
      const limit = maxAttempts < Number.MAX_SAFE_INTEGER ? Math.ceil(maxAttempts) : Number.MAX_SAFE_INTEGER
      let [lease, isQueued, isRepeat] = [this.latestLease, false, false]
      const attempt = ticket.use((ticket) => {
        const request = { queue: name, ticket, lease, maxAttempts: limit }
        const taken = Effect.map(queues.Next(request), (element) => ({ element, isWaiting: true }))
        // Send `Renew` before a repeated `Take`, which unlike `Next` does not renew the lease.
        const take = Effect.andThen(isRepeat ? queues.Renew({ ticket, lease }) : Effect.void, queues.Take(request))
        isRepeat = true
        // Once in the wait queue, never fall back to `Take`: the worker's entry would remain and be notified again.
        return isQueued ? taken : orFallback(taken, Effect.map(take, (element) => ({ element, isWaiting: false })))
      })
      const send = LeaseRequests.make(queues.IsReady({ queue: name }))
      while (true) {
        const isRefundable = yield* call(this.enableRefunds, Number.POSITIVE_INFINITY)
        const { age, value: { element, isWaiting } } = yield* call(send(attempt), Number.POSITIVE_INFINITY)
        this.latestLease = this.nextLease(lease, age)
        const hasBacklog = element !== null && isWaiting && !isQueued
        yield* this.semaphoreOf(name).resize(hasBacklog ? maxRequests : 1)
        // The first renewal starts after a third of the lease, so accept the element only if half of the lease remains.
        if (element !== null && age < lease / 2) return { ...element, lease }
        lease = this.latestLease
        // If refunds are disabled, accept a last attempt however late it arrives. Otherwise the element would fail
        // unprocessed. This is safe because the cluster does not redeliver after the last attempt.
        if (element !== null && !isRefundable && element.attempts >= limit) return { ...element, lease }
        // The element arrived too late, so ask again. That renews the lease, or refunds the attempt if the lease has
        // expired.
        if (element !== null) continue
        isQueued = isWaiting
        isRepeat = false
        if (isWaiting) yield* Turns.requestProbes(queues)
        const notifications = isWaiting
          ? Replicated.watch(Queues, "MustAsk", { queue: name, ticket: ticket.current() })
          : Replicated.watch(Queues, "IsReady", { queue: name })
        yield* call(Stream.runHead(Stream.filter(notifications, (response) => response)), Number.POSITIVE_INFINITY)
          .pipe(
            Effect.provideService(Queues, queues),
            Effect.timeoutOption(Turns.patience)
          )
      }
    }
  )

  private semaphoreOf(queue: string): Semaphore.Semaphore {
    const semaphore = this.semaphores.get(queue) ?? Semaphore.makeUnsafe(1)
    this.semaphores.set(queue, semaphore)
    return semaphore
  }

  private leave(queue: string, ticket: string) {
    const request = withRetries(this.queues.Leave({ queue, ticket }), shutdownTimeout)
    return Effect.ignore(Effect.timeout(Effect.interruptible(request), shutdownTimeout))
  }

  /**
   * Retries until the cluster records the result. While there is no leader, no other worker can take the element. If
   * only this worker is partitioned, the element may be redelivered and this result is ignored.
   */
  private readonly settle = Effect.fnUntraced({ self: this }, function*(result: Payload<"Settle">) {
    const { failure: _failure, ...withoutFailure } = result
    const request = orFallback(this.queues.Settle(result), this.queues.Settle(withoutFailure))
    const response = yield* Effect.forkChild(withRetries(request, Number.POSITIVE_INFINITY))
    const joined = yield* Effect.exit(Effect.interruptible(Fiber.join(response)))
    // If the worker was interrupted, wait only briefly for the response, because the process may be shutting down.
    if (joined._tag === "Failure") {
      yield* Effect.ensuring(Effect.timeout(Fiber.join(response), shutdownTimeout), Fiber.interrupt(response))
    }
  })

  /** The lease to request next. It lasts at least three round trips, so that a slow worker can use and renew it. */
  private nextLease(previous: number, roundTrip: number): number {
    return Math.max(this.lease, Math.min(Math.ceil(3 * roundTrip), previous + maxExtension))
  }

  private renew(ticket: string, granted: number) {
    let lease = granted
    const request = LeaseRequests.timed(Effect.suspend(() => this.queues.Renew({ ticket, lease })))
    return withRetries(request, this.lease).pipe(
      Effect.map(({ age }) => lease = this.nextLease(lease, age)),
      Effect.ignore,
      Effect.delay(this.lease / 3),
      Effect.forever
    )
  }
}
