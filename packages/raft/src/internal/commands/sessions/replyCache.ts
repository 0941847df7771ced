/**
 * The reply cache: recent replies to remote clients, for retried commands.
 *
 * It is bounded per session and in total, and evicts from the least recently used session first.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { PendingReply } from "../../primitives/pendingReply.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { ofReply } from "../commandResult.ts"

const retainedPerSession = 256
const maxReplies = 16_384
/** How many replies are evicted together. Removing them singly would shift the arrays for every new reply. */
const evictionBatch = 64
/**
 * The total size limit. It is high because a client may need several round trips to fetch the replies to one request.
 */
const maxBytes = 64 * 1024 * 1024

/** A session's replies in sequence order, as parallel arrays, which is faster than an object per reply. */
interface SessionReplies {
  readonly numbers: Array<number>
  readonly replies: Array<unknown>
  readonly weights: Array<number>
}

export class ReplyCache {
  /** Ordered from least to most recently used. */
  private readonly sessions = new Map<Index, SessionReplies>()
  private newest: Index | undefined
  private count = 0
  private bytes = 0

  find(session: Index, number: number): Exit.Exit<unknown> | undefined {
    const cached = this.sessions.get(session)
    const i = cached?.numbers.indexOf(number) ?? -1
    return i < 0 ? undefined : ofReply(cached?.replies[i])
  }

  /** Calls `visit` with each cached reply of a session. */
  each(session: Index, visit: (number: number, reply: Exit.Exit<unknown>) => void): void {
    const cached = this.sessions.get(session)
    cached?.numbers.forEach((number, i) => visit(number, ofReply(cached.replies[i])))
  }

  /** Caches a session's latest replies, which have consecutive sequence numbers starting at `first`. */
  add(session: Index, first: number, replies: ReadonlyArray<unknown>): void {
    const cached = this.touch(session)
    replies.forEach((reply, i) => {
      const weight = weightOf(reply)
      cached.numbers.push(first + i)
      cached.replies.push(reply)
      cached.weights.push(weight)
      this.bytes += weight
    })
    this.count += replies.length
    replies.forEach((reply, i) => {
      if (reply instanceof PendingReply) this.replaceLater(session, first + i, reply)
    })
    const excess = cached.numbers.length - retainedPerSession
    if (excess >= evictionBatch) this.drop(session, cached, excess)
    this.evict()
  }

  /**
   * Waits for a pending reply, then replaces the cached placeholder with the reply and records its size. The
   * placeholder could otherwise keep a whole batch in memory.
   */
  private replaceLater(session: Index, number: number, placeholder: PendingReply): void {
    Effect.runFork(placeholder.reply).addObserver((exit) => {
      const cached = this.sessions.get(session)
      const i = cached?.numbers.indexOf(number) ?? -1
      if (cached === undefined || cached.replies[i] !== placeholder || Exit.isFailure(exit)) return
      const weight = weightOf(exit.value)
      this.bytes += weight - (cached.weights[i] ?? 0)
      cached.replies[i] = exit.value
      cached.weights[i] = weight
      if (exit.value instanceof PendingReply) this.replaceLater(session, number, exit.value)
      this.evict()
    })
  }

  private evict(): void {
    while (this.count > maxReplies || this.bytes > maxBytes) {
      const [oldest] = this.sessions
      if (oldest === undefined) return
      // Large replies are evicted one at a time, because a client may still fetch the newest replies.
      this.drop(...oldest, this.count > maxReplies ? evictionBatch : 1)
    }
  }

  /** Drops the replies before `first`, which the client has received or no longer needs. */
  dropBefore(session: Index, first: number): void {
    const cached = this.sessions.get(session)
    if (cached === undefined) return
    const i = cached.numbers.findIndex((number) => number >= first)
    this.drop(session, cached, i < 0 ? cached.numbers.length : i)
  }

  /** Returns a session's replies, and marks the session as most recently used. */
  private touch(session: Index): SessionReplies {
    const known = this.sessions.get(session)
    // Optimization: skip the LRU update if this session is already the most recent.
    if (known !== undefined && session === this.newest) return known
    const cached = known ?? { numbers: [], replies: [], weights: [] }
    this.sessions.delete(session)
    this.sessions.set(session, cached)
    this.newest = session
    return cached
  }

  /** Evicts the oldest replies of a session. */
  private drop(session: Index, { numbers, replies, weights }: SessionReplies, count: number): void {
    replies.splice(0, count)
    this.count -= numbers.splice(0, count).length
    for (const weight of weights.splice(0, count)) this.bytes -= weight
    if (numbers.length === 0) this.sessions.delete(session)
  }
}
