/**
 * Tracks the FTS5 indexes that the current SQLite transaction has created or reopened. If a query causes the first
 * flush of such an index, format version 2 denies the flush. That denial is deterministic, because the index has
 * compiled the same internal statements on every node. Logged commands must keep that outcome.
 */
import { tokensOf } from "../parsing/scanner.ts"

export class OpenedIndexes {
  readonly #created = new Set<string | null>()
  #areAllReopened = false

  /** Records a shadow table that a virtual table creates. */
  add(table: string | null): void {
    this.#created.add(table)
  }

  /** `ALTER TABLE` reloads the schema, which reopens every virtual table. */
  afterSchemaChange(sql: string): void {
    this.#areAllReopened ||= tokensOf(sql)[0]?.word === "alter"
  }

  /** Whether this shadow table stores a tracked index. */
  has(table: string | null): boolean {
    return /_(?:data|idx)$/.test(table ?? "") && (this.#areAllReopened || this.#created.has(table))
  }
}
