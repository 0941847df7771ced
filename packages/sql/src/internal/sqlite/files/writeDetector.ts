/**
 * Detects transactions that another SQLite connection has committed to an open database.
 *
 * `PRAGMA data_version` is not enough, because it also changes when another process truncates the WAL. The detector
 * therefore also reads the commit counter in the WAL index, which a checkpoint does not change: see
 * https://sqlite.org/walformat.html. That counter includes this connection's commits, so another process's checkpoint
 * is mistaken for a write if this connection has committed since the last poll.
 */
import { Buffer } from "node:buffer"
import { closeSync, openSync, readSync } from "node:fs"
import type { DatabaseSync, StatementSync } from "node:sqlite"

/** The offset of `iChange` in the WAL index. */
const counterOffset = 8

export class WriteDetector {
  readonly #dataVersion: StatementSync
  readonly #descriptor: number
  readonly #bytes = Buffer.alloc(4)
  #version: unknown
  #commits: number

  constructor(file: string, database: DatabaseSync) {
    this.#dataVersion = database.prepare("PRAGMA main.data_version")
    this.#dataVersion.setReturnArrays(true)
    this.#version = this.#readVersion()
    this.#descriptor = openSync(`${file}-shm`, "r")
    this.#commits = this.#readCommits()
  }

  /** Whether another connection has committed since the last poll. */
  poll(): boolean {
    const commits = this.#commits
    const version = this.#version
    // The counter is read before the version, so that a concurrent commit cannot enter the baseline unnoticed.
    this.#commits = this.#readCommits()
    this.#version = this.#readVersion()
    return this.#version !== version && this.#readCommits() !== commits
  }

  /** Call it only once the database is closed: closing a descriptor releases SQLite's locks. */
  close(): void {
    closeSync(this.#descriptor)
  }

  #readVersion(): unknown {
    return this.#dataVersion.get()?.[0]
  }

  #readCommits(): number {
    readSync(this.#descriptor, this.#bytes, 0, 4, counterOffset)
    return this.#bytes.readUInt32LE()
  }
}
