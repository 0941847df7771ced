/**
 * Tracks the FTS5 indexes that the current SQLite transaction has created or reopened. A query can make such an index
 * flush for the first time. At format version 2, the authorizer denies that write, so the query fails on every node.
 * Old log entries must still fail in the same way when they are replayed.
 */
import { tokensOf } from "../../../../statements/parsing/scanner.ts"

export class OpenedIndexes {
  readonly #created = new Set<string | null>()
  #areAllReopened = false

  /** Records a shadow table that a virtual table creates. */
  add(table: string | null): void {
    this.#created.add(table)
  }

  /** Marks all indexes as reopened after `ALTER TABLE`, which reloads the schema. */
  afterSchemaChange(sql: string): void {
    this.#areAllReopened ||= tokensOf(sql)[0]?.word === "alter"
  }

  /** Whether this shadow table stores a tracked index. */
  has(table: string | null): boolean {
    return /_(?:data|idx)$/.test(table ?? "") && (this.#areAllReopened || this.#created.has(table))
  }
}
