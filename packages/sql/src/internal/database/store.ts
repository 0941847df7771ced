/** The storage interface of a database: a file, or memory for tests. */
import type { DatabaseSync } from "node:sqlite"
import type { Found } from "../files/inspectFile.ts"
import type { Category } from "../files/setAside.ts"

/** A copy of a database. */
export type Copy = { readonly file: string } | { readonly bytes: Uint8Array }

/** A database that is written in chunks and then replaces the current one. */
export interface Replacement {
  readonly write: (chunk: Uint8Array) => void
  /** Examines the chunks so far. */
  readonly inspect: () => Found
  /** Completes the replacement and binds it to the log with this disk ID, so that the next `open` uses it. */
  readonly finish: (log: number | null) => void
  readonly discard: () => void
}

export interface Inspection {
  readonly found: Found
  /** Whether there is a WAL file without its database. SQLite would delete it. */
  readonly hasStrayJournal: boolean
}

export interface Store {
  /** Examines the stored database, which must be closed, without changing it. */
  readonly inspect: () => Inspection
  readonly open: () => DatabaseSync
  /** Moves the database, which must be closed, out of the way. Returns the new paths. */
  readonly setAside: (category: Category) => ReadonlyArray<string>
  /** Throws if another process has deleted or replaced the open database. */
  readonly assertInPlace: () => void
  readonly replacement: () => Replacement
  /** Pins the current state and returns a handle. */
  readonly pin: (database: DatabaseSync) => number
  /** Copies the pinned state without blocking writes. The caller is responsible for deleting the file. */
  readonly copy: (pin: number) => Copy | Promise<Copy>
  readonly unpin: (pin: number) => void
  readonly close: () => void
}
