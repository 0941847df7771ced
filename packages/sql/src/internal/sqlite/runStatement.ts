/** Runs a statement that returns no rows. */
import type { SQLInputValue, StatementResultingChanges, StatementSync } from "node:sqlite"

/**
 * Use this instead of `StatementSync.run`. That method also returns the connection's last row ID, whichever statement
 * set it. If the ID is not a safe integer, Node 26.15 throws after the statement has taken effect, unless it may return
 * bigints.
 */
export const runStatement = (
  statement: StatementSync,
  ...values: ReadonlyArray<SQLInputValue>
): StatementResultingChanges => {
  statement.setReadBigInts(true)
  return statement.run(...values)
}
