/** A database in memory. */
import { DatabaseSync } from "node:sqlite"
import type { Copy, Store, Successor } from "./store.ts"

export class MemoryStore implements Store {
  #next: Uint8Array | undefined
  #newest = 0
  readonly #pinned = new Map<number, Uint8Array>()

  open(): DatabaseSync {
    const database = new DatabaseSync(":memory:")
    if (this.#next !== undefined) database.deserialize(this.#next)
    this.#next = undefined
    return database
  }

  remove(): void {}

  successor(): Successor {
    const pieces: Array<Uint8Array> = []
    return {
      write: (piece) => void pieces.push(piece.slice()),
      finish: () => void (this.#next = Buffer.concat(pieces)),
      discard: () => {}
    }
  }

  pin(database: DatabaseSync): number {
    this.#pinned.set(++this.#newest, database.serialize())
    return this.#newest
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
