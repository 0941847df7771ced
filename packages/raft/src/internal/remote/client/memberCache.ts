/** A client's cached status of each member: its last failure and its last working address. */
import type { Unreachable } from "../../../RaftError.ts"

/**
 * The maximum number of distinct failure messages logged during one outage of a member. A message may contain a
 * changing number, so every failure could look new.
 */
const maxReasons = 64

export class MemberStatus {
  /** Why the last request failed. Undefined if the member has responded since, or was never contacted. */
  failure: Unreachable | undefined
  /** The last working address. */
  address: string | undefined
  /** The address that the client is dialling. It stays set if the caller gives up before the address responds. */
  unresponsiveAddress: string | undefined
  /** The reasons logged since the member last responded. */
  readonly #logged = new Set<string>()

  responded(): void {
    this.failure = undefined
    this.#logged.clear()
  }

  /** Records a failure. Returns whether its reason is new and should be logged. */
  failed(failure: Unreachable): boolean {
    this.failure = failure
    const { size } = this.#logged
    return size < maxReasons && this.#logged.add(failure.message).size > size
  }
}

/** The cache capacity. Membership changes over time, so the oldest entries are evicted. */
const maxMembers = 1024

export class MemberCache {
  readonly #all = new Map<string, MemberStatus>()

  /** Returns the status of a member, creating it if necessary. `name` is the member's ID or URL. */
  of(name: string): MemberStatus {
    const known = this.#all.get(name)
    if (known !== undefined) return known
    const [oldest] = this.#all.keys()
    if (oldest !== undefined && this.#all.size >= maxMembers) this.#all.delete(oldest)
    const status = new MemberStatus()
    this.#all.set(name, status)
    return status
  }

  /** Whether the last request to a member succeeded. A member that was never contacted is considered healthy. */
  isHealthy(name: string): boolean {
    return this.#all.get(name)?.failure === undefined
  }
}
