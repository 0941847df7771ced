/**
 * Shares one request among all streams of a client. Browsers open six connections to a host, so a request for each
 * stream would soon leave none for commands.
 *
 * The member answers when one of the streams has something new. When another stream begins to wait, the client gives up
 * the open request and sends a new one for all.
 *
 * If there are more streams than one request carries, or if the client may not keep a request open, it looks for news
 * again and again: it sends one request after the other until it has asked for all streams, and then pauses.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import { NotLeader } from "../../../RaftError.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import { drawName } from "../../commands/sessions/sessionKey.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { type AwaitChanges, type News, type RunQueries, shortWait } from "../protocol/clientMessages.ts"
import { BatchSize, tooLarge } from "./batchSize.ts"
import * as BrowserTabs from "./browserTabs.ts"
import { type Failover, type Failure, isFailure } from "./failover.ts"
import { RetryPolicy } from "./retryPolicy.ts"

export type Request = Omit<RunQueries, "seen"> | AwaitChanges

/** How long a member may hold a request, in milliseconds. It has the first answer of a stream at once, if any. */
export const wait = 10_000
const firstWait = 1000

/** How long one attempt and the pause after it may take in all, in milliseconds. Streams wait as long as it takes. */
const patience = 120_000

/** The pause between two looks for more streams than one request carries, in milliseconds. */
const pauseOfMany = 1000

/**
 * The longest pause after changes, and while a stream waits for its first answer. There may be further changes already,
 * and members keep them for a limited time.
 */
const shortPause = 250

const never = Number.POSITIVE_INFINITY

/** Whether the stream has no answer yet. */
const isFirst = ({ unlike }: Partial<RunQueries>): boolean => unlike === ""

/** A stream that waits for something new. */
interface Listener {
  readonly request: Request
  /** About how many bytes the request has. */
  readonly size: number
  /** Gives the stream what is new, or why there will be nothing. */
  readonly settle: (news: Effect.Effect<News, NotLeader>) => void
}

class LongPoll {
  private readonly exchange: Failover
  private readonly name: string
  private readonly run: (effect: Effect.Effect<void>) => unknown
  private readonly tab: BrowserTabs.BrowserTabs
  private readonly listeners = new Set<Listener>()
  private readonly joined = Latch.makeUnsafe()
  /** Open when a stream waits for its first answer. */
  private readonly begun = Latch.makeUnsafe()
  private hasChanges = false
  private readonly attempts = new RetryPolicy()
  private readonly batches = new BatchSize()
  private readonly now: () => number
  /**
   * When a member has to answer at the latest. Each new stream gives up the open request. So the time goes on until
   * there is an answer, or a silent member would be asked for ever.
   */
  private answerDue = never

  constructor(
    exchange: Failover,
    name: string,
    tab: BrowserTabs.BrowserTabs,
    run: (effect: Effect.Effect<void>) => unknown,
    now: () => number
  ) {
    this.now = now
    this.exchange = exchange
    this.tab = tab
    this.name = name
    this.run = run
  }

  /**
   * Returns what is new. If the member had nothing in time, the response has no outcome and no changes. Fails only if
   * all members refuse this client.
   */
  readonly ask = (request: Request): Effect.Effect<News, NotLeader> =>
    Effect.callback((resume) => {
      const listener: Listener = {
        request,
        size: weightOf(request),
        settle: (news) => {
          this.listeners.delete(listener)
          resume(news)
        }
      }
      this.listeners.add(listener)
      this.joined.openUnsafe()
      if (isFirst(request)) this.begun.openUnsafe()
      return Effect.sync(() => void this.listeners.delete(listener))
    })

  /** Looks for news once, for all streams. */
  readonly turn: Effect.Effect<void> = Effect.suspend(() => {
    this.joined.closeUnsafe()
    this.begun.closeUnsafe()
    const all = [...this.listeners]
    if (all.length === 0) {
      this.answerDue = never
      return Effect.andThen(this.tab.leave, this.joined.await)
    }
    const isOne = this.batches.first(all).length === all.length
    return Effect.flatMap(
      this.tab.pause,
      (pause = isOne ? undefined : pauseOfMany) =>
        pause === undefined ? this.wait : Effect.andThen(this.look, this.rest(pause))
    )
  })

  /** Sends one request for all, and ends with its response, or when another stream has joined. */
  private readonly wait: Effect.Effect<void> = Effect.suspend(() => {
    const all = [...this.listeners]
    const now = this.now()
    this.answerDue = Math.min(this.answerDue, now + (all.some(({ request }) => isFirst(request)) ? firstWait : wait))
    const left = Math.max(shortWait, Math.ceil(this.answerDue - now))
    return Effect.raceAllFirst([this.askFor(all, left), this.joined.await, this.tab.changed])
  })

  /** Sends as many requests as all streams need, one after the other. */
  private readonly look: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    this.hasChanges = false
    for (let left: ReadonlyArray<Listener> = [...this.listeners]; left.length > 0;) {
      const part = this.batches.first(left)
      left = left.slice(part.length)
      yield* this.askFor(part, shortWait)
    }
  })

  /** Ends early for a stream that waits for its first answer, and when somebody looks at the page. */
  private rest(pause: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const isUrgent = this.hasChanges || [...this.listeners].some(({ request }) => isFirst(request))
      return Effect.raceAllFirst([Effect.sleep(isUrgent ? shortPause : pause), this.begun.await, this.tab.changed])
    })
  }

  private askFor(all: ReadonlyArray<Listener>, wait: number): Effect.Effect<void> {
    const request = { any: all.map(({ request }) => this.renew(request)), poll: this.name, wait }
    return Effect.map(this.exchange.ask(request, patience, { attempts: this.attempts }), (told) => {
      this.answerDue = never
      if (isFailure(told)) return this.failed(all, told)
      // A member of an earlier release has answered.
      if (told.response.not === "understood") { for (const listener of all) this.askAlone(listener) }
      for (const [place, news] of told.response.any ?? []) {
        if (news.changes?.[0] !== undefined) this.hasChanges = true
        all[place]?.settle(Effect.succeed(news))
      }
    })
  }

  /** A stream may wait for long. Meanwhile the client may have seen newer states, or the cluster was restored. */
  private renew(request: Request): RunQueries | AwaitChanges {
    return { ...request, seen: this.exchange.seen() }
  }

  private askAlone(listener: Listener): void {
    this.listeners.delete(listener)
    this.run(
      Effect.map(this.exchange.ask(this.renew(listener.request), patience, { attempts: this.attempts }), (told) => {
        // After a failure the stream asks again, together with the others.
        listener.settle(Effect.succeed(isFailure(told) ? {} : told.response))
      })
    )
  }

  /** Fails the streams whom no further request can help. */
  private failed(all: ReadonlyArray<Listener>, failure: Failure): void {
    const { isFinal, isTooLarge, unreachable } = failure
    if (isTooLarge === true) this.batches.refused(all)?.settle(Effect.die(tooLarge(failure)))
    if (isFinal !== true) return
    for (const listener of all) listener.settle(Effect.fail(new NotLeader({ leader: undefined, unreachable })))
  }
}

/** Works until the scope closes. */
export const make = Effect.fnUntraced(
  function*(exchange: Failover, page: typeof BrowserTabs.current = BrowserTabs.current) {
    const run = yield* FiberSet.makeRuntime<never, void, never>()
    const clock = yield* Clock.Clock
    const poll = new LongPoll(exchange, yield* drawName, yield* page, run, () => nowOf(clock))
    // The streams that have heard something in one turn join again before the next request.
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.yieldNow, poll.turn)), { startImmediately: true })
    return poll.ask
  }
)
