/** Runs a command that is not in the log yet and rolls it back, to test whether it terminates and may be logged. */
import type { DatabaseSync } from "node:sqlite"
import { denied } from "../determinism/errorClassification.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { tokenize } from "../parsing/tokenizer.ts"
import type { Command } from "../protocol/statement.ts"
import { computesKeys } from "../semantics/autoincrement.ts"
import { randomRowIdDenial } from "../semantics/sqliteRandomness.ts"
import { bytecodeOf, hasBoundedPlan } from "./connection/boundedPlan.ts"
import type { Denied, Executor } from "./executor.ts"
import { OpenTransaction } from "./openTransaction.ts"
import { drawsRandomRowId, type Probe } from "./rowIdProbe.ts"

/** A statement whose trial takes at least this many nanoseconds gets a trial on every call. */
const maxProvenNanos = 100_000_000n

const isExplainable = (sql: string): boolean =>
  ["change", "read"].includes(kindOf(sql)) && !["pragma", "explain", ";"].includes(tokenize(sql).next().value ?? "")

/** Runs a trial's statements again, and watches the given tables during each statement. */
const probeRowIds = (
  executor: Executor,
  { base, ignoresForeignKeys }: OpenTransaction,
  probes: ReadonlyArray<Probe>
): string | undefined => {
  const needed = probes.slice(0, probes.findLastIndex(({ tables }) => tables.length > 0) + 1)
  if (needed.length === 0) return undefined
  executor.resume(new OpenTransaction({ steps: [], base, ignoresForeignKeys }))
  // The statements have already met their timeout, so they are timed as a replay.
  const onStatement = () => executor.onStatement?.(true)
  return drawsRandomRowId(executor.connection, needed, onStatement) ? randomRowIdDenial : undefined
}

/** Returns the SQL strings that need no further trial: they were fast, and no parameter can make them endless. */
export const runTrial = (
  executor: Executor,
  database: DatabaseSync,
  { ignoresForeignKeys, steps }: Pick<Command, "ignoresForeignKeys" | "steps">
): ReadonlyArray<string> | Denied => {
  const transaction = new OpenTransaction({ steps: [], base: executor.appliedIndex.index, ignoresForeignKeys })
  const fast = new Set<string>()
  const probes: Array<Probe> = []
  try {
    for (const step of steps) {
      const start = process.hrtime.bigint()
      const executed = executor.execute(transaction, step)
      if ("rejection" in executed) return executed
      const { hasEnded, outcome, resultDigest } = executed
      const tables = executor.connection.tablesToProbe(step.sql)
      const error = "rejection" in outcome ? outcome.rejection.message : undefined
      probes.push({ step, tables: error === randomRowIdDenial ? [] : tables ?? [], error })
      // The logged command would fail at the same statement.
      const fails = step.resultDigest === undefined ? "rejection" in outcome : resultDigest !== step.resultDigest
      if (fails || hasEnded) break
      // A statement whose error the client has handled may not even compile.
      if ("rows" in outcome && tables === undefined && process.hrtime.bigint() - start < maxProvenNanos) {
        fast.add(step.sql)
      }
    }
    // After another write, the logged command may get past the statement that has failed here.
    const remaining = steps.slice(probes.length).map((step) => executor.connection.searchState.denialOf(step))
    const denial = remaining.find((each) => each !== undefined) ?? probeRowIds(executor, transaction, probes)
    if (denial !== undefined) return { rejection: denied(denial) }
  } finally {
    executor.rollBack()
  }
  // With another schema or without foreign keys, the plans may differ from those of later commands.
  if (ignoresForeignKeys || steps.some(({ sql }) => kindOf(sql) === "schema")) return []
  return [...fast].filter((sql) =>
    isExplainable(sql) && hasBoundedPlan(database, sql) && !computesKeys(bytecodeOf(database, sql))
  )
}
