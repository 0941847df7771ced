/** The storage interface of a database: a file, or memory for tests. */
import type { DatabaseSync } from "node:sqlite"
import type { Checkpointer } from "../files/checkpointer.ts"
import type { Stamp } from "../files/fileGuard.ts"
import type { Found } from "../files/inspectFile.ts"
import type { Category } from "../files/setAside.ts"

/** A database that is written in chunks and then replaces the current one. */
export interface Replacement {
  readonly write: (chunk: Uint8Array) => void
  /** Examines the chunks so far. */
  readonly inspect: () => Found
  /**
   * Completes the replacement and binds it to the log with this disk ID, so that the next `open` uses the replacement.
   */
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
  /** Renames the database, and returns the new paths. Close the database before or directly after the call. */
  readonly setAside: (category: Category) => ReadonlyArray<string>
  /** Throws `FileReplaced` if another process has changed the files of the open database. */
  readonly assertInPlace: () => void
  /** A cheap check. True if the file may be truncated, or if `assertInPlace` has already found damage. */
  readonly mayBeDamaged?: () => boolean
  /** The checkpointer of the last `open`. Absent if there are no files. */
  readonly checkpointer?: Checkpointer | undefined
  /** Whether another connection has committed since the last call. Absent if no other connection can exist. */
  readonly pollWrites?: () => boolean
  /** The stamp of the files at the last `open` or `assertInPlace`. Undefined if there are no files. */
  readonly stamp: Stamp | undefined
  readonly replacement: () => Replacement
  /** Writes a copy without free pages and with the same row IDs, for the next `open`. Rejects corrupt pages. */
  readonly compact: (database: DatabaseSync) => void
  /**
   * Opens a read transaction under this ID, so that checkpoints copy no later writes. The next `open` ends the
   * transaction.
   */
  readonly pin: (id: number) => void
  /** Ends a read transaction, and returns whether the pinned file is unchanged. */
  readonly unpin: (id: number) => boolean
  readonly close: () => void
}
