/**
 * Tracks the FTS5 indexes that the current SQLite transaction has created or reopened. Such an index has compiled the
 * same statements on every node, so format version 2 deterministically denies its first flush during a query. Logged
 * commands must keep that outcome.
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
