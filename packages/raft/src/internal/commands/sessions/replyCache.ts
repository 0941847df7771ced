/**
 * The newest replies of clients, for those that repeat a command.
 *
 * A member keeps a limited number of them: of one session, and in all. It first lets go of those of the session that
 * was quiet for longest.
 */
import type * as Exit from "effect/Exit"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { ofReply } from "../commandResult.ts"

const leastOfSession = 256
const maxReplies = 16_384
/** So many go together. To take a single one out of a list would move all that follow it, for each new reply. */
const part = 64
/** A client fetches the replies to one request in parts, and must find the last ones here. */
const maxBytes = 64 * 1024 * 1024

/** The replies of one session, in the order of their numbers. Quicker than an object for each. */
interface Kept {
  readonly numbers: Array<number>
  readonly replies: Array<unknown>
  readonly weights: Array<number>
}

export class ReplyCache {
  /** The session that was used last comes last. */
  private readonly sessions = new Map<Index, Kept>()
  private newest: Index | undefined
  private count = 0
  private bytes = 0

  find(session: Index, number: number): Exit.Exit<unknown> | undefined {
    const kept = this.sessions.get(session)
    const place = kept?.numbers.indexOf(number) ?? -1
    return place < 0 ? undefined : ofReply(kept?.replies[place])
  }

  /** Calls `tell` with each reply of a session. */
  each(session: Index, tell: (number: number, reply: Exit.Exit<unknown>) => void): void {
    const kept = this.sessions.get(session)
    kept?.numbers.forEach((number, place) => tell(number, ofReply(kept.replies[place])))
  }

  /** Keeps the replies to the newest commands of a session. Their numbers follow each other, from `first` on. */
  keep(session: Index, first: number, replies: ReadonlyArray<unknown>): void {
    const kept = this.ofNewest(session)
    replies.forEach((reply, place) => {
      const weight = weightOf(reply)
      kept.numbers.push(first + place)
      kept.replies.push(reply)
      kept.weights.push(weight)
      this.bytes += weight
    })
    this.count += replies.length
    const excess = kept.numbers.length - leastOfSession
    if (excess >= part) this.drop(session, kept, excess)
    while (this.count > maxReplies || this.bytes > maxBytes) {
      const [oldest] = this.sessions
      if (oldest === undefined) return
      // Large replies go one by one, because a client may still fetch the last ones.
      this.drop(...oldest, this.count > maxReplies ? part : 1)
    }
  }

  /** The client has the replies before this number, or no longer waits for them. */
  forgetBefore(session: Index, first: number): void {
    const kept = this.sessions.get(session)
    if (kept === undefined) return
    const place = kept.numbers.findIndex((number) => number >= first)
    this.drop(session, kept, place < 0 ? kept.numbers.length : place)
  }

  /** Returns the replies of a session, which is the one that was used last from now on. */
  private ofNewest(session: Index): Kept {
    const known = this.sessions.get(session)
    // Quicker: a client often sends several requests in a row.
    if (known !== undefined && session === this.newest) return known
    const kept = known ?? { numbers: [], replies: [], weights: [] }
    this.sessions.delete(session)
    this.sessions.set(session, kept)
    this.newest = session
    return kept
  }

  /** Lets go of the first replies of a session. */
  private drop(session: Index, { numbers, replies, weights }: Kept, count: number): void {
    replies.splice(0, count)
    this.count -= numbers.splice(0, count).length
    for (const weight of weights.splice(0, count)) this.bytes -= weight
    if (numbers.length === 0) this.sessions.delete(session)
  }
}
