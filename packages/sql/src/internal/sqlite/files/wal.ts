/** Checkpoints of a database's WAL. The connection must not be in a transaction. */
import type { DatabaseSync } from "node:sqlite"

/** The WAL frames that the main file lacks: those after the first `checkpointed`, up to `total`. */
export interface Frames {
  readonly checkpointed: number
  readonly total: number
}

/** How long a truncation waits for readers, in milliseconds. Commands wait meanwhile. */
const truncateTimeout = 100

/** Checkpoints without waiting for readers. */
export const checkpoint = (database: DatabaseSync): Frames => {
  const row = database.prepare("PRAGMA main.wal_checkpoint(PASSIVE)").get()
  if (row?.["busy"] !== 0) throw new Error("another process is checkpointing the database")
  return { checkpointed: Number(row["checkpointed"]), total: Number(row["log"]) }
}

/** Returns whether the WAL is now empty. */
export const truncateWal = (database: DatabaseSync): boolean => {
  const usual = Number(database.prepare("PRAGMA busy_timeout").get()?.["timeout"])
  database.exec(`PRAGMA busy_timeout = ${truncateTimeout}`)
  try {
    return database.prepare("PRAGMA main.wal_checkpoint(TRUNCATE)").get()?.["busy"] === 0
  } finally {
    database.exec(`PRAGMA busy_timeout = ${usual}`)
  }
}
