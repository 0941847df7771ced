/**
 * Distinguishes an exhausted `AUTOINCREMENT` table from a full disk. SQLite reports both as `SQLITE_FULL` and may roll
 * back the whole transaction, so the table's counter must be read before the statement runs.
 */
import { quote, tokensOf } from "../../statements/parsing/scanner.ts"
import type { Value } from "../../statements/protocol/statement.ts"
import type { Instruction } from "../compiled/boundedPlan.ts"

/** The lowest row ID that counts as near the limit. No statement inserts enough rows to cover the remaining gap. */
export const nearLimit = 9_223_372_000_000_000_000n

/**
 * Maps each `AUTOINCREMENT` table to a query that returns a row if the table is near the largest row ID. The query's
 * parameter is the table's name.
 */
export const limitQueries = (
  rows: (sql: string) => ReadonlyArray<Readonly<Record<string, Value>>>
): ReadonlyMap<string, string> =>
  new Map(
    rows("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 AND sql LIKE '%AUTOINCREMENT%'")
      .filter(({ sql }) => tokensOf(String(sql)).some(({ word }) => word === "autoincrement"))
      .map(({ name }) => [
        String(name),
        `SELECT 1 FROM main.sqlite_sequence WHERE name = ? AND CAST(seq AS INTEGER) >= ${nearLimit}
          UNION ALL SELECT 1 FROM main.${quote(String(name))} WHERE _rowid_ >= ${nearLimit} LIMIT 1`
      ])
  )

const computing = /^(?:Add|Subtract|Multiply|Divide|Bit.+|Shift.+|Cast|Concat|Function)$/

/**
 * Whether a statement may insert several rows with computed `AUTOINCREMENT` keys. It can then exhaust the table without
 * mentioning the limit, however low the counter is, so it needs a trial on every call.
 */
export const computesKeys = (bytecode: ReadonlyArray<Instruction>): boolean => {
  const opcodes = bytecode.map(({ opcode }) => opcode)
  // Look for an explicit key: a type check (`MustBeInt`) directly before the counter update (`MemMax`).
  if (!opcodes.some((opcode, at) => opcode === "MemMax" && opcodes[at - 1] === "MustBeInt")) return false
  // Discount one `OpenRead`, because every `AUTOINCREMENT` insert reads `sqlite_sequence`.
  const readsTable = opcodes.filter((opcode) => opcode === "OpenRead").length > 1
  return opcodes.includes("Program") ||
    opcodes.includes("Yield") && (readsTable || opcodes.some((opcode) => computing.test(opcode)))
}
