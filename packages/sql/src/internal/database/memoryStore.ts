/** An in-memory `Store`. */
import { DatabaseSync } from "node:sqlite"
import type { Copy, Inspection, Replacement, Store } from "./store.ts"

export class MemoryStore implements Store {
  #next: Uint8Array | undefined
  #lastId = 0
  readonly #pinned = new Map<number, Uint8Array>()

  open(): DatabaseSync {
    const database = new DatabaseSync(":memory:")
    if (this.#next !== undefined) database.deserialize(this.#next)
    this.#next = undefined
    return database
  }

  inspect(): Inspection {
    return { found: { kind: "nothing" }, hasStrayJournal: false }
  }

  setAside(): ReadonlyArray<string> {
    return []
  }

  assertInPlace(): void {}

  replacement(): Replacement {
    const chunks: Array<Uint8Array> = []
    return {
      write: (chunk) => void chunks.push(chunk.slice()),
      inspect: () => ({ kind: "nothing" }),
      finish: () => void (this.#next = Buffer.concat(chunks)),
      discard: () => {}
    }
  }

  pin(database: DatabaseSync): number {
    this.#pinned.set(++this.#lastId, database.serialize())
    return this.#lastId
  }

  copy(pin: number): Copy {
    return { bytes: this.#pinned.get(pin) ?? new Uint8Array() }
  }

  unpin(pin: number): void {
    this.#pinned.delete(pin)
  }

  close(): void {
    this.#pinned.clear()
  }
}
