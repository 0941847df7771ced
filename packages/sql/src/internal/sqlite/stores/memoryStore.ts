/** An in-memory `Store`. */
import { DatabaseSync } from "node:sqlite"
import { runStatement } from "../runStatement.ts"
import type { Inspection, Replacement, Store } from "./store.ts"

/**
 * Switches the file header from WAL mode to rollback journal mode. The snapshot of a file is in WAL mode, which
 * SQLite cannot open in memory. See https://sqlite.org/c3ref/deserialize.html.
 */
const withoutWal = (image: Buffer): Buffer => {
  image.subarray(18, 20).fill(1)
  return image
}

export class MemoryStore implements Store {
  #next: Uint8Array | undefined
  readonly stamp = undefined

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
      finish: () => void (this.#next = withoutWal(Buffer.concat(chunks))),
      discard: () => {}
    }
  }

  compact(database: DatabaseSync): void {
    // Vacuum into a `memdb` database, which both connections can open. It is freed when `copy` closes.
    const name = "file:/effect-raft-vacuum?vfs=memdb"
    using copy = new DatabaseSync(name)
    runStatement(database.prepare("VACUUM INTO ?"), name)
    this.#next = copy.serialize()
  }

  pin(): void {}

  unpin(): boolean {
    return false
  }

  close(): void {}
}
