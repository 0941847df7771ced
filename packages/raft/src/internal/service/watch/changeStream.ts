/** The ordered change stream of one service, filtered from the changes of its node. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Fatal } from "../../../RaftError.ts"
import type { Event, Place } from "../../commands/changes/changeBuffer.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"

/** A change as consumers receive it; see `Replicated.Change`. */
export type Change =
  | {
    readonly _tag: "Applied"
    readonly tag: string
    readonly payload: unknown
    readonly reply: unknown
    readonly at: Place
    readonly now: number
  }
  | { readonly _tag: "Due"; readonly at: Place; readonly now: number }
  | { readonly _tag: "Missed"; readonly at: Place }

/** The maximum number of changes per page. */
const pageSize = 256

/** A page of changes, complete up to `at`. */
export interface Page {
  readonly changes: ReadonlyArray<Change>
  readonly at: Place | undefined
}

/** The source of a service's changes. */
export interface Source {
  readonly feed: ChangeNotifier
  /** Converts an event to a change; undefined if it is not a change of this service. */
  readonly read: (event: Event) => Change | undefined
}

/**
 * Waits for changes of the service after a position. Calls `onProgress` whenever it advances without finding a change.
 */
export const next = (
  source: Source,
  after: Place | undefined,
  onProgress: (at: Place) => void = () => {}
): Effect.Effect<Page, Fatal> =>
  Effect.suspend(() => {
    const { feed, read } = source
    const { stopped, version } = feed
    const afterChange = (at: Place | undefined): Effect.Effect<Page, Fatal> =>
      stopped ?? Effect.flatMap(feed.changed(version), () => next(source, at, onProgress))
    if (feed.isWithheld) return afterChange(after)
    const page = feed.recent.read(after, pageSize)
    if (page._tag === "Missed") return Effect.succeed({ changes: [page], at: page.at })
    const changes = page.events.map(read).filter((change) => change !== undefined)
    if (changes.length > 0) return Effect.succeed({ changes, at: page.at })
    onProgress(page.at)
    return page.isFull ? next(source, page.at, onProgress) : afterChange(page.at)
  })

/** Creates a stream of changes by fetching one page after another. */
export const stream = <E>(
  after: Place | undefined,
  nextPage: (from: Place | undefined) => Effect.Effect<Page, E>
): Stream.Stream<Change, E> =>
  Stream.paginate(after, (from) => Effect.map(nextPage(from), ({ at, changes }) => [changes, Option.some(at)] as const))
