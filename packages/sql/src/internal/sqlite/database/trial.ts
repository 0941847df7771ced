/** Runs a command that is not in the log yet and rolls it back, to test whether it terminates and may be logged. */
import type { DatabaseSync } from "node:sqlite"
import { OpenTransaction } from "../../statements/openTransaction.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import { tokenize } from "../../statements/parsing/tokenizer.ts"
import type { Command } from "../../statements/protocol/statement.ts"
import { rejectionAt } from "../../statements/protocol/statementLabel.ts"
import { bytecodeOf, hasBoundedPlan } from "../compiled/boundedPlan.ts"
import { hasBoundedValues } from "../compiled/boundedValues.ts"
import { computesKeys } from "../semantics/autoincrement.ts"
import type { Executor } from "./executor.ts"
import type { Denied } from "./optimisticRunner.ts"

/** A statement whose trial takes at least this many nanoseconds gets a trial on every call. */
const maxProvenNanos = 100_000_000n

const isExplainable = (sql: string): boolean =>
  ["change", "read"].includes(kindOf(sql)) && !["pragma", "explain", ";"].includes(tokenize(sql).next().value ?? "")

/** Returns the SQL strings that need no further trial: they were fast, and no parameter can make them expensive. */
export const runTrial = (
  executor: Executor,
  database: DatabaseSync,
  { ignoresForeignKeys, steps }: Pick<Command, "ignoresForeignKeys" | "steps">
): ReadonlyArray<string> | Denied => {
  const transaction = new OpenTransaction({ steps: [], base: executor.appliedIndex.index, ignoresForeignKeys })
  const fast = new Set<string>()
  try {
    for (const step of steps) {
      const start = process.hrtime.bigint()
      const executed = executor.optimistic.execute(transaction, step)
      if ("rejection" in executed) return { rejection: rejectionAt(step, executed.rejection) }
      const { hasEnded, outcome, resultDigest } = executed
      // Stop at the first failure, as the logged command would.
      const fails = step.resultDigest === undefined ? "rejection" in outcome : resultDigest !== step.resultDigest
      if (fails || hasEnded) break
      // Leave out failed statements, even if the client has handled the error: they may not compile.
      if ("rows" in outcome && process.hrtime.bigint() - start < maxProvenNanos) fast.add(step.sql)
    }
  } finally {
    executor.rollBack()
  }
  // Exempt no statement if the command changes the schema or disables foreign keys: later plans may differ.
  if (ignoresForeignKeys || steps.some(({ sql }) => kindOf(sql) === "schema")) return []
  const { schema, touched } = executor.connection
  const hasClockGuard = [...touched].some((name) => schema.table(name).dateExpressions.length > 0)
  return [...fast].filter((sql) =>
    isExplainable(sql) && hasBoundedPlan(database, sql, hasClockGuard) && hasBoundedValues(database, sql) &&
    !computesKeys(bytecodeOf(database, sql))
  )
}
