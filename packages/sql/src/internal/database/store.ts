/** The storage interface of a database: a file, or memory for tests. */
import type { DatabaseSync } from "node:sqlite"

/** A copy of a database. */
export type Copy = { readonly file: string } | { readonly bytes: Uint8Array }

/** A database that is written in chunks and then replaces the current one. */
export interface Replacement {
  readonly write: (chunk: Uint8Array) => void
  /** Completes the replacement, so that the next `open` uses it. */
  readonly finish: () => void
  readonly discard: () => void
}

export interface Store {
  readonly open: () => DatabaseSync
  /** Deletes the database, which must be closed. */
  readonly remove: () => void
  readonly replacement: () => Replacement
  /** Pins the current state and returns a handle. */
  readonly pin: (database: DatabaseSync) => number
  /** Copies the pinned state without blocking writes. The caller is responsible for deleting the file. */
  readonly copy: (pin: number) => Copy | Promise<Copy>
  readonly unpin: (pin: number) => void
  readonly close: () => void
}
