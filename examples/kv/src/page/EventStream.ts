/**
 * A server-sent event subscription that is open only while the tab is visible. Browsers limit connections per host, so
 * a background tab disconnects; the server resends the missed history later.
 */
import type { ServerEvents } from "./ServerEvents.ts"

export type Handlers = { readonly [Name in keyof ServerEvents]?: (data: ServerEvents[Name]) => void }

/** `EventSource` reconnects by itself after most failures. This is the reconnect delay after other failures. */
const retryMillis = 1000

export class EventStream {
  readonly #url: string
  readonly #handlers: Handlers
  readonly #onLost: () => void
  #source: EventSource | undefined
  #isClosed = false

  constructor(url: string, handlers: Handlers, onLost: () => void) {
    this.#url = url
    this.#handlers = handlers
    this.#onLost = onLost
    document.addEventListener("visibilitychange", this.#onVisibility)
    this.#onVisibility()
  }

  close(): void {
    this.#isClosed = true
    document.removeEventListener("visibilitychange", this.#onVisibility)
    this.#source?.close()
  }

  readonly #onVisibility = (): void => {
    if (!document.hidden) return this.#open()
    this.#source?.close()
    this.#source = undefined
  }

  #open(): void {
    if (this.#source !== undefined || this.#isClosed) return
    const source = this.#source = new EventSource(this.#url)
    for (const [name, handle] of Object.entries(this.#handlers)) {
      source.addEventListener(name, ({ data }: MessageEvent<string>) => handle(JSON.parse(data)))
    }
    source.addEventListener("error", () => {
      this.#onLost()
      if (source.readyState === EventSource.CLOSED) setTimeout(() => this.#reopen(source), retryMillis)
    })
  }

  #reopen(source: EventSource): void {
    if (this.#source !== source) return
    this.#source = undefined
    if (!document.hidden) this.#open()
  }
}
