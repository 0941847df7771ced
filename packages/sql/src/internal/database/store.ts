/** Where a database lives: in a file, or in memory for tests. */
import type { DatabaseSync } from "node:sqlite"

/** A copy of a database. */
export type Copy = { readonly file: string } | { readonly bytes: Uint8Array }

/** A database that comes in pieces, and then takes the place of the other one. */
export interface Successor {
  readonly write: (piece: Uint8Array) => void
  /** The next `open` opens it. */
  readonly finish: () => void
  readonly discard: () => void
}

export interface Store {
  readonly open: () => DatabaseSync
  /** Deletes the database, which is closed. */
  readonly remove: () => void
  readonly successor: () => Successor
  /** Keeps the database as it is now, and gives it a number. */
  readonly pin: (database: DatabaseSync) => number
  /** Copies what `pin` has kept, while others write. Deleting the file is up to the caller. */
  readonly copy: (pin: number) => Copy | Promise<Copy>
  readonly unpin: (pin: number) => void
  readonly close: () => void
}
