/** Finds the changes of one service among those of its node, in order. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { Fatal } from "../../../RaftError.ts"
import type { Event, Place } from "../../commands/changes/changeBuffer.ts"
import type { ChangeNotifier } from "../../commands/changes/changeNotifier.ts"

/** A change as consumers get it; see `Replicated.Change`. */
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

/** The most changes that a consumer gets at once. */
const most = 256

/** Changes after a place. They are complete up to `at`. */
export interface Page {
  readonly changes: ReadonlyArray<Change>
  readonly at: Place | undefined
}

/** Where a service finds its changes. */
export interface Source {
  readonly feed: ChangeNotifier
  /** Makes the change of an event; undefined if the service has nothing to tell of it. */
  readonly read: (event: Event) => Change | undefined
}

/** Waits for changes of the service after a place. Calls `passed` with each later place up to which there are none. */
export const next = (
  source: Source,
  after: Place | undefined,
  passed: (at: Place) => void = () => {}
): Effect.Effect<Page, Fatal> =>
  Effect.suspend(() => {
    const { feed, read } = source
    const { stopped, version } = feed
    const page = feed.recent.read(after, most)
    if (page._tag === "Missed") return Effect.succeed({ changes: [page], at: page.at })
    const changes = page.events.map(read).filter((change) => change !== undefined)
    if (changes.length > 0) return Effect.succeed({ changes, at: page.at })
    passed(page.at)
    if (page.isFull) return next(source, page.at, passed)
    if (stopped !== undefined) return Effect.fail(stopped)
    return Effect.flatMap(feed.changed(version), () => next(source, page.at, passed))
  })

/** Makes a stream of pages. */
export const stream = <E>(
  after: Place | undefined,
  turn: (from: Place | undefined) => Effect.Effect<Page, E>
): Stream.Stream<Change, E> =>
  Stream.paginate(after, (from) => Effect.map(turn(from), ({ at, changes }) => [changes, Option.some(at)] as const))
