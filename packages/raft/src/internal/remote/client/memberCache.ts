/** What a client knows of each member: why it did not answer last, and the address at which it has answered. */
import type { Unreachable } from "../../../RaftError.ts"

/** So many reasons of a member are logged until it answers. They may differ in a number only. */
const mostReasons = 64

export class Acquaintance {
  /** Why the member gave no answer. Undefined if it has answered since, or was never asked. */
  failure: Unreachable | undefined
  /** The address that has worked last. */
  address: string | undefined
  /** The address that is being tried, or that was silent for as long as anybody has waited. */
  silentAddress: string | undefined
  /** The reasons that were logged since the member has answered. */
  readonly #logged = new Set<string>()

  answered(): void {
    this.failure = undefined
    this.#logged.clear()
  }

  /** Notes a failure. Returns whether its reason is a new one, which belongs in the log. */
  failed(failure: Unreachable): boolean {
    this.failure = failure
    const { size } = this.#logged
    return size < mostReasons && this.#logged.add(failure.message).size > size
  }
}

/** Members come and go. A client forgets some of them once it knows more than this. */
const most = 1024

export class MemberCache {
  readonly #all = new Map<string, Acquaintance>()

  /** `name` is the id of a member, or its URL. */
  of(name: string): Acquaintance {
    const known = this.#all.get(name)
    if (known !== undefined) return known
    const [oldest] = this.#all.keys()
    if (oldest !== undefined && this.#all.size >= most) this.#all.delete(oldest)
    const met = new Acquaintance()
    this.#all.set(name, met)
    return met
  }

  /** Whether a member has answered when it was asked last. One that was never asked counts as well. */
  isWell(name: string): boolean {
    return this.#all.get(name)?.failure === undefined
  }
}
