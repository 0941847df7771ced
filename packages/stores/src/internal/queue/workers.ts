/** How a worker gets an element, keeps it while it works, and says what has become of it. */
import * as Replicated from "effect-raft/Replicated"
import * as Turns from "effect-raft/shared/Turns"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Schedule from "effect/Schedule"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { millisOf } from "../durations.ts"
import { orEarlier, untilKnown } from "../retry.ts"
import { ask } from "./queueRequests.ts"
import type { Payload } from "./queuesApi.ts"
import { Queues } from "./queuesService.ts"

type Take = PersistedQueue.PersistedQueueStore["Service"]["take"]
type Options = Parameters<Take>[0]

/** So many characters are kept of the reason for which an element has failed. */
const longestFailure = 1000

/** Tells from the exit of the work what becomes of the element. */
const resultOf = Effect.fnUntraced(function*(
  exit: Exit.Exit<unknown, unknown>,
  attempts: number,
  { maxAttempts, retryDelay }: Options
): Effect.fn.Return<Omit<Payload<"Settle">, "ticket">> {
  if (exit._tag === "Success") return { result: "done", delay: 0 }
  const failure = Cause.pretty(exit.cause).slice(0, longestFailure)
  if (PersistedQueue.isDeadLetterCause(exit.cause)) return { result: "failed", delay: 0, failure }
  if (Cause.hasInterruptsOnly(exit.cause)) return { result: "returned", delay: 0 }
  if (attempts >= maxAttempts) return { result: "failed", delay: 0, failure }
  return { result: "retry", delay: millisOf(yield* retryDelay(attempts)), failure }
})

/** How long a worker that is interrupted waits for an answer, in milliseconds. Its process may have to end soon. */
const farewell = 1000

/** The workers of this process. */
export class Workers {
  private readonly queues: Queues["Service"]
  private readonly lease: number
  /** One worker of each queue asks at a time. */
  private readonly turns = new Map<string, Semaphore.Semaphore>()

  constructor(queues: Queues["Service"], lease: number) {
    this.queues = queues
    this.lease = lease
  }

  /** Waits for an element. It belongs to this worker until the scope closes. */
  readonly take: Take = Effect.fnUntraced({ self: this }, function*(options) {
    const { name } = options
    const turn = this.turns.get(name) ?? Semaphore.makeUnsafe(1)
    this.turns.set(name, turn)
    return yield* Effect.uninterruptibleMask(Effect.fnUntraced({ self: this }, function*(restore) {
      const ticket = yield* Turns.drawTicket
      let hasAsked = false
      const next = Effect.suspend(() => {
        hasAsked = true
        return this.next(options, ticket)
      })
      const { attempts, id, text } = yield* Effect.onInterrupt(
        restore(turn.withPermits(1)(next)),
        () => hasAsked ? this.leave(name, ticket) : Effect.void
      )
      // It goes on until the cluster has the result.
      yield* Effect.forkScoped(Effect.interruptible(this.renew(ticket)))
      yield* Effect.addFinalizer((exit) =>
        Effect.flatMap(resultOf(exit, attempts, options), (how) => this.settle({ ticket, ...how })).pipe(
          // Its lease is no longer renewed.
          Effect.catchCause((cause) => Effect.logWarning(`${name} will deliver ${id} again`, cause))
        )
      )
      const element: unknown = JSON.parse(text)
      return { id, attempts, element }
    }))
  })

  /** Asks for an element until there is one. An outage is a pause for a worker. */
  private readonly next = Effect.fnUntraced({ self: this }, function*({ maxAttempts, name }: Options, ticket: string) {
    const { lease, queues } = this
    const request = { queue: name, ticket, lease, maxAttempts: Math.min(Number.MAX_SAFE_INTEGER, maxAttempts) }
    const taken = Effect.map(queues.Next(request), (element) => ({ element, isInLine: true }))
    const earlier = Effect.map(queues.Take(request), (element) => ({ element, isInLine: false }))
    let asking = orEarlier(taken, earlier)
    while (true) {
      const { element, isInLine } = yield* ask(asking, Number.POSITIVE_INFINITY)
      if (element !== null) return element
      // One that stands in line asks by its ticket alone. Otherwise its place would be called again.
      if (isInLine) asking = taken
      const isCalled = isInLine
        ? Replicated.watch(Queues, "MustAsk", { queue: name, ticket })
        : Replicated.watch(Queues, "IsReady", { queue: name })
      yield* ask(Stream.runHead(Stream.filter(isCalled, (answer) => answer)), Number.POSITIVE_INFINITY).pipe(
        Effect.provideService(Queues, queues),
        Effect.timeoutOption(Turns.patience)
      )
    }
  })

  private leave(queue: string, ticket: string) {
    return Effect.ignore(Effect.timeout(Effect.interruptible(this.queues.Leave({ queue, ticket })), farewell))
  }

  /**
   * Repeats the result until the cluster has it. While there is no leader, no other worker gets the element. If this
   * worker alone is cut off, another one may have it by then, and the result does not count.
   */
  private readonly settle = Effect.fnUntraced({ self: this }, function*(result: Payload<"Settle">) {
    const { failure: _failure, ...withoutFailure } = result
    const request = orEarlier(this.queues.Settle(result), this.queues.Settle(withoutFailure))
    const answer = yield* Effect.forkChild(untilKnown(request, Number.POSITIVE_INFINITY))
    const told = yield* Effect.exit(Effect.interruptible(Fiber.join(answer)))
    // The worker is interrupted. Its process may have to end.
    if (told._tag === "Failure") {
      yield* Effect.ensuring(Effect.timeout(Fiber.join(answer), farewell), Fiber.interrupt(answer))
    }
  })

  private renew(ticket: string) {
    return Effect.ignore(untilKnown(this.queues.Renew({ ticket, lease: this.lease }), this.lease)).pipe(
      Effect.delay(this.lease / 3),
      Effect.repeat(Schedule.forever)
    )
  }
}
