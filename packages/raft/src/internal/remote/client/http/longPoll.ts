/**
 * Multiplexes the streams of a client over one long poll. Browsers open six connections per host, so one request per
 * stream would soon leave none for commands. Outside browsers, the client opens another long poll when one is full.
 *
 * The member responds when any stream has an update. When another stream starts waiting, the client cancels the open
 * request and sends a new one for all streams. If streams joined faster than a round trip, no response would ever
 * arrive. After `maxRestarts`, the client therefore sends a short poll and waits for its response.
 *
 * A poll falls back to short polling if its streams do not fit into one request, or if its browser tab has no
 * long-poll slot (`browserTabs.ts`). It then polls the streams batch by batch, and sleeps after the last batch.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import { NotLeader } from "../../../../RaftError.ts"
import { nowOf } from "../../../../shared/Monotonic.ts"
import { generateClientId } from "../../../commands/sessions/sessionKey.ts"
import { weightOf } from "../../../primitives/sizeEstimate.ts"
import { type AwaitChanges, readWait, type RunQueries, shortWait, type Update } from "../../protocol/clientMessages.ts"
import { BatchSize, tooLarge } from "../batchSize.ts"
import { type Failover, type Failure, isFailure, type MemberResponse, type Options } from "../failover.ts"
import { RetryPolicy } from "../retryPolicy.ts"
import * as BrowserTabs from "./browserTabs.ts"

export type Request = Omit<RunQueries, "seen"> | AwaitChanges

/** An update, as a stream receives it. */
export interface Delivery extends Update {
  /** Moves the poll to another member. A stream calls it if this member's version cannot serve the stream's query. */
  readonly excludeMember?: () => void
}

/** How long a member may hold a request, in milliseconds. `firstWait` applies while a stream has no result yet. */
export const wait = 10_000
const firstWait = readWait

/** The total timeout of one attempt and its backoff, in milliseconds. Streams retry indefinitely. */
const attemptTimeout = 120_000

/** The maximum backoff before jitter, in milliseconds. It bounds how long streams stay stale after an outage. */
const maxBackoff = 2000

/** The polling interval when the streams do not fit into one request, in milliseconds. */
const shortPollInterval = 1000

/**
 * The polling delay after changes were received, or while a stream awaits its first result. The delay is short because
 * more changes may be pending, and members retain them only for a limited time.
 */
const shortDelay = 250

/** The number of consecutive restarts after which the client waits for a response. */
const maxRestarts = 2

/**
 * The total size of the streams above which the client opens no further poll, in bytes. Open polls count towards the
 * member's `maxRequestBytes`, which all clients share.
 */
const maxPolledBytes = 4 * 1024 * 1024

const never = Number.POSITIVE_INFINITY

const awaitsFirstResult = ({ unlike }: Partial<RunQueries>): boolean => unlike === ""

/** A stream waiting for an update. */
interface Listener {
  readonly request: Request
  /** The approximate size of the request in bytes. */
  readonly size: number
  /** Resumes the stream with an update or a permanent failure. */
  readonly settle: (update: Effect.Effect<Delivery, NotLeader>) => void
}

class LongPoll {
  /** The total size of the streams in bytes. */
  bytes = 0
  private readonly failover: Failover
  private readonly name: string
  private readonly run: (effect: Effect.Effect<void>) => unknown
  private readonly tab: BrowserTabs.BrowserTabs
  private readonly listeners = new Set<Listener>()
  private readonly joined = Latch.makeUnsafe()
  private readonly needsFirstResult = Latch.makeUnsafe()
  private hasChanges = false
  private readonly attempts = new RetryPolicy(maxBackoff)
  private readonly batches: BatchSize
  private readonly now: () => number
  /**
   * The deadline for the member's response. Each new stream restarts the request, so a deadline per request might never
   * expire. This deadline is therefore kept across restarts until a response arrives.
   */
  private responseDeadline = never
  /** The number of long polls sent since the last response. */
  private unanswered = 0
  /**
   * The members that cannot serve a watched query. The poll avoids them, even if the client's other requests go there.
   */
  private readonly excluded = new Set<string>()
  /** The member that holds the open request. */
  private member: string | undefined

  constructor(
    failover: Failover,
    name: string,
    tab: BrowserTabs.BrowserTabs,
    batches: BatchSize,
    run: (effect: Effect.Effect<void>) => unknown,
    now: () => number
  ) {
    this.now = now
    this.failover = failover
    this.tab = tab
    this.batches = batches
    this.name = name
    this.run = run
    // Another request detects a silent member much sooner than a long poll does.
    failover.onFailure((member) => member === this.member && this.joined.openUnsafe())
  }

  /** Whether this poll still fits into one request with another stream, whose request has `size` bytes. */
  hasRoom(size: number): boolean {
    return this.batches.hasRoom(this.listeners.size, this.bytes, size)
  }

  /** Adds a stream, and returns the effect that removes it. */
  join(request: Request, size: number, resume: Listener["settle"]): Effect.Effect<void> {
    const listener: Listener = {
      request,
      size,
      settle: (update) => {
        this.remove(listener)
        resume(update)
      }
    }
    this.listeners.add(listener)
    this.bytes += size
    this.joined.openUnsafe()
    if (awaitsFirstResult(request)) this.needsFirstResult.openUnsafe()
    return Effect.sync(() => this.remove(listener))
  }

  private remove(listener: Listener): void {
    if (this.listeners.delete(listener)) this.bytes -= listener.size
  }

  /** Polls once for all streams. */
  readonly iterate: Effect.Effect<void> = Effect.suspend(() => {
    this.joined.closeUnsafe()
    this.needsFirstResult.closeUnsafe()
    const all = [...this.listeners]
    if (all.length === 0) {
      this.reset()
      return Effect.andThen(this.tab.leave, this.joined.await)
    }
    const fitsInOneRequest = this.batches.first(all).length === all.length
    return Effect.flatMap(
      this.tab.delay,
      (delay = fitsInOneRequest ? undefined : shortPollInterval) =>
        delay === undefined ? this.wait : Effect.andThen(this.shortPoll, this.sleep(delay))
    )
  })

  /** Sends one long poll for all streams. Completes on its response, or when another stream joins. */
  private readonly wait: Effect.Effect<void> = Effect.suspend(() => {
    const all = [...this.listeners]
    const now = this.now()
    const needsFirstResult = all.some(({ request }) => awaitsFirstResult(request))
    this.responseDeadline = Math.min(this.responseDeadline, now + (needsFirstResult ? firstWait : wait))
    const needsResponse = this.unanswered++ >= maxRestarts
    const left = needsResponse ? shortWait : Math.max(shortWait, Math.ceil(this.responseDeadline - now))
    // A short poll runs until its response or timeout, but a joining stream still cuts short the backoff after it.
    const ended = Latch.makeUnsafe()
    const restart = needsResponse
      ? Effect.andThen(ended.await, Effect.delay(this.joined.await, shortDelay))
      : this.joined.await
    return Effect.raceAllFirst([this.pollFor(all, left, () => ended.openUnsafe()), restart, this.tab.changed])
  })

  /** Clears the state that spans the restarts of a request. */
  private reset(): void {
    this.responseDeadline = never
    this.unanswered = 0
  }

  /** Sends as many short polls as the streams need, one after another. */
  private readonly shortPoll: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    this.hasChanges = false
    for (let left: ReadonlyArray<Listener> = [...this.listeners]; left.length > 0;) {
      const batch = this.batches.first(left)
      left = left.slice(batch.length)
      yield* this.pollFor(batch, shortWait)
    }
  })

  /**
   * Sleeps between polls. Wakes early for a stream that awaits its first result, or when the tab's visibility changes.
   */
  private sleep(delay: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const isUrgent = this.hasChanges || [...this.listeners].some(({ request }) => awaitsFirstResult(request))
      return Effect.raceAllFirst([
        Effect.sleep(isUrgent ? shortDelay : delay),
        this.needsFirstResult.await,
        this.tab.changed
      ])
    })
  }

  private pollFor(all: ReadonlyArray<Listener>, wait: number, onEnd = () => {}): Effect.Effect<void> {
    const request = { any: all.map(({ request }) => this.withLatestSeen(request)), poll: this.name, wait }
    const sentAt = this.now()
    let isServed = false
    const options: Options = {
      attempts: this.attempts,
      excluded: this.excluded,
      onSend: (member) => void (this.member = member),
      onEnd: () => {
        this.member = undefined
        onEnd()
      },
      onResponse: (result) => {
        isServed = result.response.any !== undefined
        this.deliver(all, result)
      }
    }
    return this.failover.request(request, attemptTimeout, options).pipe(
      Effect.map((result) => isFailure(result) ? this.failed(all, result) : undefined),
      // A member that rejects one stream still serves the others, so a longer backoff would only delay them.
      Effect.ensuring(Effect.sync(() => isServed && this.now() - sentAt >= shortWait && this.attempts.succeeded()))
    )
  }

  private deliver(all: ReadonlyArray<Listener>, { member, response }: MemberResponse): void {
    this.reset()
    const excludeMember = () => this.exclude(member)
    // A witness rejects every query. Exclude it too, or the poll would never return to the excluded members.
    if (this.excluded.size > 0 && response.not !== undefined) excludeMember()
    // Older members need one poll per stream.
    if (response.not === "understood") { for (const listener of all) this.pollAlone(listener) }
    for (const [index, update] of response.any ?? []) {
      if (update.changes?.[0] !== undefined) this.hasChanges = true
      all[index]?.settle(Effect.succeed({ ...update, excludeMember }))
    }
  }

  /** Readmits all members once none of them has served the query. */
  private exclude(member: string): void {
    if (this.excluded.add(member).size >= this.failover.size()) this.excluded.clear()
  }

  /**
   * Sets `seen` to the highest applied index that the client has seen. That index can change while a stream waits:
   * other responses raise it, and a restore from backup resets it.
   */
  private withLatestSeen(request: Request): RunQueries | AwaitChanges {
    return { ...request, seen: this.failover.seen() }
  }

  private pollAlone(listener: Listener): void {
    this.remove(listener)
    this.run(
      Effect.map(
        this.failover.request(this.withLatestSeen(listener.request), attemptTimeout, { attempts: this.attempts }),
        (result) => {
          // After a failure the stream rejoins the shared poll.
          listener.settle(Effect.succeed(isFailure(result) ? {} : result.response))
        }
      )
    )
  }

  /** Readmits all members, and fails the streams for which a retry cannot help. */
  private failed(all: ReadonlyArray<Listener>, failure: Failure): void {
    const { isFinal, isTooLarge, unreachable } = failure
    this.reset()
    this.excluded.clear()
    if (isTooLarge === true) this.batches.rejected(all)?.settle(Effect.die(tooLarge(failure)))
    if (isFinal !== true) return
    for (const listener of all) listener.settle(Effect.fail(new NotLeader({ leader: undefined, unreachable })))
  }
}

/**
 * Creates a poller that runs until the scope closes. It returns a stream's next update, which has no outcomes and no
 * changes if the poll expired. It fails only if all members deny access to this client.
 */
export const make = Effect.fnUntraced(
  function*(failover: Failover, page: typeof BrowserTabs.current = BrowserTabs.current) {
    const run = yield* FiberSet.makeRuntime<never, void, never>()
    const clock = yield* Clock.Clock
    const [id, tab, batches] = [yield* generateClientId, yield* page, new BatchSize()]
    const polls: Array<LongPoll> = []
    const open = (): LongPoll => {
      const poll = new LongPoll(failover, `${id}${polls.length}`, tab, batches, run, () => nowOf(clock))
      polls.push(poll)
      // Yield so that streams that just received an update can rejoin before the next request.
      run(Effect.forever(Effect.andThen(Effect.yieldNow, poll.iterate)))
      return poll
    }
    /** At either limit, the last poll takes all further streams. */
    const firstWithRoom = (size: number): LongPoll => {
      const last = polls.at(-1)
      if (last !== undefined && polls.reduce((sum, { bytes }) => sum + bytes, 0) > maxPolledBytes) return last
      return polls.find((poll, index) => index + 1 >= tab.maxPolls || poll.hasRoom(size)) ?? open()
    }
    return (request: Request): Effect.Effect<Delivery, NotLeader> =>
      Effect.callback((resume) => {
        // Choose and join in one step. Otherwise another stream could take the room in between.
        const size = weightOf(request)
        return firstWithRoom(size).join(request, size, resume)
      })
  }
)
