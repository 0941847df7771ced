/** The clock and random source of a running statement. Both derive from the request, so they are deterministic. */
import { hash } from "node:crypto"
import type { Request } from "../../statements/protocol/statement.ts"

const none = Buffer.alloc(0)

export class TimeAndSeed {
  readonly #at: number
  readonly #seed: string
  #blocks = 0
  #rest = none
  #current: Readonly<Record<"timestamp" | "date" | "time", string>> | undefined
  /** The date functions that must not read the clock. See `sqlite/semantics/clockGuard.ts`. */
  barredFunctions: ReadonlyArray<string> = []
  /** Whether a date function has read the clock. */
  hasReadClock = false

  constructor({ at, seed }: Pick<Request, "at" | "seed">) {
    this.#at = at
    this.#seed = seed
  }

  /** The time in SQLite's format: `2026-12-24 08:00:00.000`. */
  get now(): string {
    return new Date(this.#at).toISOString().replace("T", " ").slice(0, -1)
  }

  /**
   * The values of `CURRENT_TIMESTAMP` and its variants. Cached, because Node would retain a new string for each row.
   */
  format(part: "timestamp" | "date" | "time"): string {
    if (this.#current === undefined) {
      const { now } = this
      this.#current = { timestamp: now.slice(0, 19), date: now.slice(0, 10), time: now.slice(11, 19) }
    }
    return this.#current[part]
  }

  /** The next pseudorandom bytes. They are unpredictable without the seed. */
  bytes(size: number): Buffer {
    const chunks = [this.#rest]
    for (let length = this.#rest.length; length < size; length += 32) {
      chunks.push(hash("sha256", `${this.#seed} ${this.#blocks++}`, "buffer"))
    }
    const all = chunks.length === 1 ? this.#rest : Buffer.concat(chunks)
    this.#rest = all.subarray(size)
    return all.subarray(0, size)
  }
}
