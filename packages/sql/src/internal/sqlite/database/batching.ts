/** Decides which commands may share a SQLite transaction. */
import { kindOf } from "../../statements/parsing/statementKind.ts"
import type { LogCommand } from "../../statements/protocol/statement.ts"

export const changesSchema = (command: LogCommand): boolean =>
  "steps" in command && command.steps.some(({ sql }) => kindOf(sql) === "schema")

/**
 * A schema change needs its own SQLite transaction, so that later commands get the same query plans on all nodes.
 * Detecting the change from the SQL avoids executing the preceding commands twice. Control commands are never batched,
 * so they run exactly once.
 */
export const needsOwnTransaction = (command: LogCommand): boolean =>
  "kind" in command || command.ignoresForeignKeys || command.isChecked === true || changesSchema(command)
