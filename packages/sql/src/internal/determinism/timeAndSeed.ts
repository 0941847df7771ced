/**
 * The time and the chance of the statement that runs. They come from the statement, so they are the same everywhere.
 */
import { hash } from "node:crypto"
import type { Request } from "../protocol/statement.ts"

const none = Buffer.alloc(0)

export class TimeAndSeed {
  readonly #at: number
  readonly #seed: string
  #blocks = 0
  #rest = none

  constructor({ at, seed }: Pick<Request, "at" | "seed">) {
    this.#at = at
    this.#seed = seed
  }

  /** As SQLite writes a time: `2026-12-24 08:00:00.000`. */
  get now(): string {
    return new Date(this.#at).toISOString().replace("T", " ").slice(0, -1)
  }

  /** The next bytes that follow from the seed. Nobody can tell them without it. */
  bytes(size: number): Buffer {
    const pieces = [this.#rest]
    for (let length = this.#rest.length; length < size; length += 32) {
      pieces.push(hash("sha256", `${this.#seed} ${this.#blocks++}`, "buffer"))
    }
    const all = pieces.length === 1 ? this.#rest : Buffer.concat(pieces)
    this.#rest = all.subarray(size)
    return all.subarray(0, size)
  }
}
