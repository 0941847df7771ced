/**
 * A follower's knowledge of the date, under one leader.
 *
 * An idle cluster logs nothing, so the log does not tell a restarted follower how much time has passed. It asks the
 * leader instead. The response takes time to arrive, so the follower's date is never ahead of the leader's.
 */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { clamp } from "./clockVote.ts"
import { askInterval, type Message, type WrongClock } from "./dateMessages.ts"

/** The date that the leader has decided. */
export interface ConfirmedDate {
  /** The latest date entry. */
  readonly index: Index
  /** How far the date is ahead of this node's monotonic clock. */
  readonly lead: number
  readonly wrongClocks: ReadonlyArray<WrongClock>
}

export interface Options {
  /** The monotonic time before which no question counts. */
  readonly since: number
  readonly retryInterval: number
  readonly send: (message: Message) => void
}

export class FollowerDate {
  readonly _tag = "Follower"
  confirmed: ConfirmedDate | undefined
  private readonly options: Options
  private askedAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.options = options
  }

  /** `applied` is the latest date entry that this node has applied. */
  isOutdated(applied: Index): boolean {
    return this.confirmed !== undefined && this.confirmed.index < applied
  }

  /** Asks the leader if a question is due. */
  advance(now: number, applied: Index): void {
    const isOutdated = this.isOutdated(applied)
    if (isOutdated) this.confirmed = undefined
    const interval = this.confirmed === undefined ? this.options.retryInterval : askInterval
    if (!isOutdated && now - this.askedAt < interval) return
    this.askedAt = now
    this.options.send({ _tag: "AskDate", sentAt: now })
  }

  receive(now: number, { date, index, sentAt, wrongClocks }: Extract<Message, { _tag: "Date" }>): void {
    if (sentAt < this.options.since || sentAt > now) return
    // A slow response must not set the date back, so keep the earlier lead as far as this round trip allows it.
    const earlier = this.confirmed?.index === index ? this.confirmed.lead : Number.NEGATIVE_INFINITY
    this.confirmed = { index, lead: clamp(earlier, { low: date - now, high: date - sentAt }), wrongClocks }
  }
}
