/**
 * The queries of a client outside of the cluster, from the caller to the answer.
 *
 * Queries with the same options share requests. The client asks again for those that a response leaves open.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Semaphore from "effect/Semaphore"
import { type Call, type RunQueries, speaks } from "../protocol/clientMessages.ts"
import { type Failover, isFailure, type MemberResponse } from "./failover.ts"
import * as PendingCalls from "./pendingCalls.ts"
import { readWith, resultOf } from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"

type Options = Pick<RunQueries, "consistency" | "maxAge">

/** Queries with the same options. */
interface Group {
  readonly name: string
  readonly options: Options
  waiting: Array<PendingCalls.Caller>
  underWay: number
}

/** How many requests of one group may be under way. Queries that are asked meanwhile share the next one. */
const maxOfGroup = 4

/**
 * No request has more than half of the queries, if that is so many. Quicker: callers who got their answers together ask
 * again together, and a member then works on one half while the client works on the other.
 */
const leastHalf = 64

/** How many requests may be under way in all. */
const maxRequests = 256

export interface Settings {
  readonly exchange: Failover
  /** How long a caller waits, in milliseconds. */
  readonly requestTimeout: number
}

class QueryQueue {
  private readonly exchange: Failover
  private readonly callers: PendingCalls.PendingCalls
  private readonly run: (effect: Effect.Effect<void>) => unknown
  private readonly turns = Semaphore.makeUnsafe(maxRequests)
  private readonly groups = new Map<string, Group>()
  private isClosed = false

  constructor(exchange: Failover, callers: PendingCalls.PendingCalls, run: (effect: Effect.Effect<void>) => unknown) {
    this.exchange = exchange
    this.callers = callers
    this.run = run
  }

  /**
   * Adds a query, and returns the effect that gives it up. If the answer of one member does not fit, the client asks
   * another one, which may run another release.
   */
  readonly add = (call: Call, options: Options, resume: PendingCalls.Resume, read?: PendingCalls.Read) => {
    const caller = this.isClosed ? void resume(PendingCalls.unknown) : this.callers.add(call, resume, read)
    if (caller === undefined) return undefined
    const group = this.groupOf(options)
    group.waiting.push(caller)
    this.send(group)
    return Effect.sync(() => this.callers.giveUp(caller))
  }

  /** The client ends, and nobody asks the members any more. */
  close(): void {
    this.isClosed = true
    this.callers.settleAll(PendingCalls.unknown)
  }

  private groupOf(options: Options): Group {
    const { consistency = "linearizable", maxAge } = options
    const name = maxAge === undefined ? consistency : `${consistency} ${maxAge}`
    const known = this.groups.get(name)
    if (known !== undefined) return known
    const group = { name, options, waiting: [], underWay: 0 }
    this.groups.set(name, group)
    return group
  }

  /** Sends what waits in one request, after all callers of this turn have asked. */
  private send(group: Group): void {
    // Untested: a group takes little memory. But a program may ask for ever new ages.
    if (group.waiting.length === 0 && group.underWay === 0) this.groups.delete(group.name)
    if (group.waiting.length === 0 || group.underWay >= maxOfGroup) return
    group.underWay++
    const request = Effect.suspend(() => {
      const half = Math.max(leastHalf, Math.ceil(this.callers.count / 2))
      const batch = group.waiting.splice(0, Math.min(half, this.callers.batches.first(group.waiting).length))
      return Effect.map(this.deliver(batch, group.options), () => {
        group.underWay--
        this.send(group)
      })
    })
    this.run(Effect.andThen(Effect.yieldNow, this.turns.withPermit(request)))
  }

  /** Repeats the request until each caller has an answer or an error. */
  private readonly deliver = (all: ReadonlyArray<PendingCalls.Caller>, options: Options): Effect.Effect<void> =>
    Effect.gen({ self: this }, function*() {
      const { callers, exchange } = this
      const attempts = new RetryPolicy()
      for (;;) {
        const open = all.filter(PendingCalls.isWaiting)
        const [first, ...others] = callers.batches.first(open)
        if (first === undefined) return
        const batch = [first, ...others] as const
        const patience = PendingCalls.patience(open, callers.now)
        if (!attempts.isWorthwhile(patience)) {
          yield* Effect.sleep(Math.ceil(patience))
          continue
        }
        const told = yield* exchange.ask(this.request(batch, options), patience, {
          attempts,
          without: first.without,
          ...PendingCalls.tracking(batch)
        })
        if (isFailure(told)) {
          callers.failed(batch, told)
          continue
        }
        callers.batches.succeeded()
        const count = this.hear(batch, told)
        // A member of an earlier release has answered the first query alone, or that query has taken long.
        // Quicker: a query that is alone already needs no second question.
        if (count !== 1 || others.length === 0) continue
        const alone = all.map((caller) => this.deliver([caller], options))
        return yield* Effect.all(alone, { concurrency: "unbounded", discard: true })
      }
    })

  private request(
    [first, ...others]: readonly [PendingCalls.Caller, ...Array<PendingCalls.Caller>],
    options: Options
  ): RunQueries {
    const more = others.map(({ call }) => call)
    return { see: first.call, more, ...options, seen: this.exchange.seen(), wait: PendingCalls.wait, speaks }
  }

  /** Gives the callers their answers. Returns how many the member has sent. */
  private hear(
    batch: ReadonlyArray<PendingCalls.Caller>,
    { member, response: { outcomes = [] } }: MemberResponse
  ): number {
    outcomes.forEach((outcome, place) => {
      const caller = batch[place]
      if (caller === undefined || "open" in outcome) return
      const answer = readWith(caller.read, outcome)
      if (!("absent" in answer)) return this.callers.settle(caller, resultOf(answer))
      caller.without = new Set([...caller.without, member])
      if (caller.without.size >= this.exchange.size()) this.callers.settle(caller, resultOf(answer))
    })
    return outcomes.length
  }
}

/** Makes a queue that works until the scope closes. */
export const make = Effect.fnUntraced(function*({ exchange, requestTimeout }: Settings) {
  const run = yield* FiberSet.makeRuntime<never, void, never>()
  const queue = new QueryQueue(exchange, yield* PendingCalls.make(exchange, requestTimeout), run)
  yield* Effect.addFinalizer(() => Effect.sync(() => queue.close()))
  return queue.add
})
