/** The ordered change stream of one service, filtered from the changes of its node. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { Fatal, NotLeader } from "../../../RaftError.ts"
import type { Cursor, Event } from "../../commands/changes/changeBuffer.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"
import type { Lease } from "./lease.ts"

/** An expiry of a lease in the state's `field`. */
export interface Expired<Field = string> {
  readonly _tag: "Expired"
  readonly field: Field
  readonly lease: Lease
  readonly at: Cursor
  readonly now: number
}

/** A change as consumers receive it; see `Replicated.Change`. */
export type Change =
  | {
    readonly _tag: "Applied"
    readonly tag: string
    readonly payload: unknown
    readonly reply: unknown
    readonly at: Cursor
    readonly now: number
  }
  | { readonly _tag: "Due"; readonly at: Cursor; readonly now: number }
  | { readonly _tag: "Outbox"; readonly queue: string; readonly at: Cursor; readonly now: number }
  | Expired
  | { readonly _tag: "Missed"; readonly at: Cursor }

/** The maximum number of changes per page. */
const pageSize = 256

/** A page of changes, complete up to `at`. */
export interface Page {
  readonly changes: ReadonlyArray<Change>
  readonly at: Cursor | undefined
}

/** The source of a service's changes. */
export interface Source {
  readonly feed: ChangeNotifier
  /** Converts an event to a change; undefined if it is not a change of this service. */
  readonly read: (event: Event) => Change | undefined
}

/** Returns the buffered changes of the service after a position. An empty page still advances the position. */
export const read = (source: Source, after: Cursor | undefined): Page => {
  if (source.feed.isWithheld) return { changes: [], at: after }
  const page = source.feed.recent.read(after, pageSize)
  if (page._tag === "Missed") return { changes: [page], at: page.at }
  const changes = page.events.map(source.read).filter((change) => change !== undefined)
  return changes.length === 0 && page.isFull ? read(source, page.at) : { changes, at: page.at }
}

/** Waits for changes of the service after a position. */
export const next = (source: Source, after: Cursor | undefined): Effect.Effect<Page, Fatal | NotLeader> =>
  Effect.suspend(() => {
    const { feed } = source
    const page = read(source, after)
    if (page.changes.length > 0) return Effect.succeed(page)
    return feed.stopped ?? feed.removal ?? Effect.flatMap(feed.changed(feed.version), () => next(source, page.at))
  })

/** The delay before a failed barrier is repeated, in milliseconds. */
const retryInterval = 200

/** Like `next`, but also detects a position that the cluster has lost. `barrier` is a linearizable read. */
export const nextVerified = <E>(
  source: Source,
  after: Cursor | undefined,
  barrier: Effect.Effect<void, E>
): Effect.Effect<Page, Fatal | NotLeader> =>
  Effect.suspend(() => {
    const { recent } = source.feed
    if (!recent.isAhead(after)) return next(source, after)
    const caughtUp = Effect.orDie(Effect.retry(barrier, Schedule.spaced(retryInterval)))
    const ifLost = (at: Cursor) => at === after ? Effect.never : next(source, at)
    return Effect.raceFirst(next(source, after), Effect.flatMap(caughtUp, () => ifLost(recent.verified(after))))
  })

/** Creates a stream of changes by fetching one page after another. */
export const stream = <E>(
  after: Cursor | undefined,
  nextPage: (from: Cursor | undefined) => Effect.Effect<Page, E>
): Stream.Stream<Change, E> =>
  Stream.paginate(after, (from) => Effect.map(nextPage(from), ({ at, changes }) => [changes, Option.some(at)] as const))
