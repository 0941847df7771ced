/**
 * Limits long polls across browser tabs.
 *
 * Over HTTP/1.1 a browser opens six connections per host, shared by all tabs, and each long poll occupies one.
 * Therefore only visible tabs hold a long poll, and at most four tabs at a time. The other connections stay free for
 * commands and queries. A client outside a browser may hold several long polls.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"

export interface BrowserTabs {
  /** The number of long polls that the client may hold. */
  readonly maxPolls: number
  /** The delay between polls in milliseconds, or undefined if the client may hold a long poll now. */
  readonly delay: Effect.Effect<number | undefined>
  /** Waits until `delay` may have changed. */
  readonly changed: Effect.Effect<void>
  /** Releases this tab's slot when the tab has nothing to wait for, so that another tab can hold a long poll. */
  readonly leave: Effect.Effect<void>
}

/** The polling delays for hidden tabs and for visible tabs without a long-poll slot, in milliseconds. */
const hiddenDelay = 15_000
const visibleDelay = 2000

const slots = [1, 2, 3, 4].map((slot) => `effect-raft/${slot}`)

/** The subset of the browser API that this file uses. */
export interface Page {
  readonly document: {
    readonly visibilityState: string
    readonly addEventListener: (event: "visibilitychange", listener: () => void) => void
    readonly removeEventListener: (event: "visibilitychange", listener: () => void) => void
  }
  /** Missing in old browsers and in pages served without TLS. */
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

/** For a client without a page. A web worker shares the browser's connections, so it holds only one long poll. */
const withoutPage: BrowserTabs = {
  maxPolls: "importScripts" in globalThis ? 1 : 64,
  delay: Effect.undefined,
  changed: Effect.never,
  leave: Effect.void
}

/** Acquires a slot if it is free. Returns the function that releases it. */
const acquire = (locks: NonNullable<Page["locks"]>, slot: string): Effect.Effect<(() => void) | undefined> =>
  Effect.callback((resume) => {
    const none = () => resume(Effect.undefined)
    const hold = (lock: unknown) =>
      lock === null ? void none() : new Promise<void>((release) => resume(Effect.succeed(release)))
    locks.request(slot, { ifAvailable: true }, hold).catch(none)
  })

/** Creates the limiter for a page. It runs until the scope closes. */
export const ofPage = ({ document, locks }: Page): Effect.Effect<BrowserTabs, never, Scope.Scope> => {
  let release: (() => void) | undefined
  const leave = Effect.sync(() => {
    release?.()
    release = undefined
  })
  const enter = Effect.gen(function*() {
    if (locks === undefined || release !== undefined) return undefined
    for (const slot of slots) {
      release = yield* acquire(locks, slot)
      if (release !== undefined) return undefined
    }
    return visibleDelay
  })
  const tab: BrowserTabs = {
    maxPolls: 1,
    delay: Effect.uninterruptible(
      Effect.suspend(() => document.visibilityState === "hidden" ? Effect.as(leave, hiddenDelay) : enter)
    ),
    changed: Effect.callback((resume) => {
      const unsubscribe = () => document.removeEventListener("visibilitychange", listener)
      const listener = () => {
        unsubscribe()
        resume(Effect.void)
      }
      document.addEventListener("visibilitychange", listener)
      return Effect.sync(unsubscribe)
    }),
    leave
  }
  return Effect.as(Effect.addFinalizer(() => leave), tab)
}

export const current: Effect.Effect<BrowserTabs, never, Scope.Scope> = Effect.suspend(() =>
  typeof document === "undefined" ? Effect.succeed(withoutPage) : ofPage({ document, locks: navigator.locks })
)
