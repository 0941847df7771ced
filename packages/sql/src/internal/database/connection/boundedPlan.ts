/**
 * Decides from a statement's bytecode whether its work is at most linear in the size of the data, whatever its
 * parameters are. The bytecode includes views, triggers and foreign key actions. The analysis is conservative: an
 * unrecognized plan counts as unbounded.
 */
import type { DatabaseSync } from "node:sqlite"

export interface Instruction {
  readonly opcode: string
  readonly address: number
  /** The jump target, for the opcodes that jump. */
  readonly target: number
}

/** The opcodes that end a loop over a table or an index. */
const scanEnds = new Set(["Next", "Prev", "SorterNext"])

/** The opcodes that run code elsewhere. With these, addresses do not show which loops are nested. */
const calls = new Set(["Gosub", "Yield", "Program"])

export const bytecodeOf = (database: DatabaseSync, sql: string): ReadonlyArray<Instruction> =>
  database.prepare(`EXPLAIN ${sql}`).all().map(({ addr, opcode, p2 }) => ({
    opcode: String(opcode),
    address: Number(addr),
    target: Number(p2)
  }))

/** `sql` must be a query or DML: SQLite runs some pragmas while it compiles them. */
export const hasBoundedPlan = (database: DatabaseSync, sql: string): boolean => {
  const bytecode = bytecodeOf(database, sql)
  const scans: Array<{ readonly start: number; readonly end: number }> = []
  for (const [end, { address, opcode, target }] of bytecode.entries()) {
    // A parameter can determine the number of rows of a virtual table, such as `json_each`.
    if (opcode === "VFilter") return false
    // The addresses of each trigger start at 0.
    const start = end - address + target
    // Every program ends with a jump to address 1, after it has started its transaction.
    const isLoop = opcode === "Goto" && target <= address && target !== 1
    const head = isLoop ? bytecode[start]?.opcode : undefined
    if (scanEnds.has(opcode) || head === "RowSetRead") scans.push({ start, end })
    // A loop over the rows of a coroutine ends with the coroutine. Any other loop may be a recursive query.
    else if (isLoop && head !== "Yield") return false
  }
  if (scans.length <= 1) return true
  const areSequential = scans.every(({ start }, offset) => start > (scans[offset - 1]?.end ?? -1))
  return areSequential && !bytecode.some(({ opcode }) => calls.has(opcode))
}
