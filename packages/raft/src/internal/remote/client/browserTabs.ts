/**
 * Whether a client may keep a request open.
 *
 * A browser opens six connections to a host by HTTP/1.1, for all tabs together. A request that waits for news takes one
 * of them. So only tabs that somebody sees keep one open, and at most four of them. The other connections are left for
 * commands and queries. Programs that are no web pages keep as many open as they want.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export interface BrowserTabs {
  /** How long to pause between two requests, in milliseconds; undefined if the client may keep one open now. */
  readonly pause: Effect.Effect<number | undefined>
  /** Waits until `pause` may have another result. */
  readonly changed: Effect.Effect<void>
  /** The client has nothing to wait for, so another tab may keep a request open. */
  readonly leave: Effect.Effect<void>
}

/** The pauses of tabs that nobody sees, and of those that find no place, in milliseconds. */
const hiddenPause = 15_000
const visiblePause = 2000

const places = [1, 2, 3, 4].map((place) => `effect-raft/${place}`)

/** What this file uses of the interfaces of a web page. */
export interface Page {
  readonly document: {
    readonly visibilityState: string
    readonly addEventListener: (event: "visibilitychange", listener: () => void) => void
    readonly removeEventListener: (event: "visibilitychange", listener: () => void) => void
  }
  /** Missing in old browsers, and in pages that came without encryption. */
  readonly locks?: {
    readonly request: (
      name: string,
      options: { readonly ifAvailable: true },
      use: (lock: unknown) => Promise<void> | undefined
    ) => Promise<unknown>
  } | undefined
}

declare const document: Page["document"] | undefined
declare const navigator: { readonly locks?: Page["locks"] }

const anywhere: BrowserTabs = { pause: Effect.undefined, changed: Effect.never, leave: Effect.void }

/** Takes a place, if it is free. Returns the function that gives it back. */
const take = (locks: NonNullable<Page["locks"]>, place: string): Effect.Effect<(() => void) | undefined> =>
  Effect.callback((resume) => {
    const none = () => resume(Effect.undefined)
    const hold = (lock: unknown) =>
      lock === null ? void none() : new Promise<void>((release) => resume(Effect.succeed(release)))
    locks.request(place, { ifAvailable: true }, hold).catch(none)
  })

/** Works until the scope closes. */
export const ofPage = ({ document, locks }: Page): Effect.Effect<BrowserTabs, never, Scope.Scope> => {
  let release: (() => void) | undefined
  const leave = Effect.sync(() => {
    release?.()
    release = undefined
  })
  const enter = Effect.gen(function*() {
    if (locks === undefined || release !== undefined) return undefined
    for (const place of places) {
      release = yield* take(locks, place)
      if (release !== undefined) return undefined
    }
    return visiblePause
  })
  const tab: BrowserTabs = {
    pause: Effect.uninterruptible(
      Effect.suspend(() => document.visibilityState === "hidden" ? Effect.as(leave, hiddenPause) : enter)
    ),
    changed: Effect.callback((resume) => {
      const forget = () => document.removeEventListener("visibilitychange", listener)
      const listener = () => {
        forget()
        resume(Effect.void)
      }
      document.addEventListener("visibilitychange", listener)
      return Effect.sync(forget)
    }),
    leave
  }
  return Effect.as(Effect.addFinalizer(() => leave), tab)
}

/** The tab in which this program runs. */
export const current: Effect.Effect<BrowserTabs, never, Scope.Scope> = Effect.suspend(() =>
  typeof document === "undefined" ? Effect.succeed(anywhere) : ofPage({ document, locks: navigator.locks })
)
