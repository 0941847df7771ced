/**
 * Keeps the sockets of `SocketTransport` from filling the queue of lookups that `hostLookup.ts` describes.
 *
 * The application's socket looks its host up itself, and leaves that lookup behind if the attempt times out. After an
 * attempt that has stalled, the next ones therefore wait until a shared lookup of the name succeeds or fails quickly.
 * One attempt a minute passes regardless, because a socket that uses a proxy may not need the name to resolve here.
 */
import { isIP, type LookupFunction } from "node:net"
import { locate } from "../../Address.ts"
import { slowAfter } from "./hostLookup.ts"

const maxHoldMillis = 60_000

/** The host name in a URL or in `HOST:PORT`. Any other address has none. */
const nameIn = (address: string): string | undefined => {
  const location = address.includes("://") ? { host: URL.parse(address)?.hostname } : locate(address)
  const host = location !== undefined && "host" in location ? location.host : undefined
  return host === undefined || host === "" || host.startsWith("[") || isIP(host) !== 0 ? undefined : host
}

interface Hold {
  readonly name: string
  readonly since: number
  isLookingUp: boolean
}

export class SlowNames {
  readonly #lookup: LookupFunction
  readonly #now: () => number
  /** By address. It has only the addresses whose attempt has stalled within `maxHoldMillis`. */
  readonly #holds = new Map<string, Hold>()

  /** `now` returns milliseconds. */
  constructor(lookup: LookupFunction, now: () => number) {
    this.#lookup = lookup
    this.#now = now
  }

  /** Returns why no attempt may start now, or undefined if one may. */
  obstacle(address: string): string | undefined {
    for (const [each, { since }] of this.#holds) if (this.#now() - since >= maxHoldMillis) this.#holds.delete(each)
    const hold = this.#holds.get(address)
    if (hold === undefined) return undefined
    this.#lookUp(address, hold)
    return `the lookup of ${hold.name} is slow`
  }

  /** Starts an attempt. Returns the function to call if it ends without a connection. */
  attempt(address: string): () => void {
    const startedAt = this.#now()
    return () => {
      const name = nameIn(address)
      if (name === undefined || this.#now() - startedAt < slowAfter) return
      const hold = { name, since: this.#now(), isLookingUp: false }
      this.#holds.set(address, hold)
      this.#lookUp(address, hold)
    }
  }

  #lookUp(address: string, hold: Hold): void {
    if (hold.isLookingUp) return
    hold.isLookingUp = true
    const startedAt = this.#now()
    this.#lookup(hold.name, { all: true }, (error) => {
      hold.isLookingUp = false
      if (error === null || this.#now() - startedAt < slowAfter) this.#holds.delete(address)
    })
  }
}
