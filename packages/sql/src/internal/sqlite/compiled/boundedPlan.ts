/**
 * Decides from a statement's bytecode whether its work is at most linear in the size of the data, whatever its
 * parameters are. The bytecode includes views, triggers and foreign key actions. The analysis is conservative: an
 * unrecognized plan counts as unbounded.
 *
 * A scan that calls one of the `retainingFunctions` also counts as unbounded, because those calls can exhaust the heap
 * on a large table.
 */
import type { DatabaseSync } from "node:sqlite"
import { retainingFunctions } from "../determinism/sqlFunctions.ts"

export interface Instruction {
  readonly opcode: string
  readonly address: number
  /** The jump target, for the opcodes that jump. */
  readonly target: number
  /** Whether the instruction calls one of the `retainingFunctions`. */
  readonly retains: boolean
}

/** The opcodes that end a loop over a table or an index. */
const scanEnds = new Set(["Next", "Prev", "SorterNext"])

/** The opcodes that run code elsewhere. With these, addresses do not show which loops are nested. */
const calls = new Set(["Gosub", "Yield", "Program"])

export const bytecodeOf = (database: DatabaseSync, sql: string): ReadonlyArray<Instruction> =>
  database.prepare(`EXPLAIN ${sql}`).all().map(({ addr, opcode, p2, p4 }) => ({
    opcode: String(opcode),
    address: Number(addr),
    target: Number(p2),
    retains: (opcode === "Function" || opcode === "PureFunc") && retainingFunctions.has(String(p4).replace(/\(.*/, ""))
  }))

/**
 * `sql` must be a query or DML: SQLite runs some pragmas while it compiles them. `hasClockGuard` is whether
 * `sqlite/semantics/clockGuard.ts` may call date functions for each written row, which the bytecode does not show.
 */
export const hasBoundedPlan = (database: DatabaseSync, sql: string, hasClockGuard: boolean): boolean => {
  const bytecode = bytecodeOf(database, sql)
  const scans: Array<{ readonly start: number; readonly end: number }> = []
  for (const [end, { address, opcode, target }] of bytecode.entries()) {
    // Treat a virtual table as unbounded, because a parameter can determine its size, as with `json_each`.
    if (opcode === "VFilter") return false
    // Convert the jump target to an array index, because addresses restart at 0 in each trigger.
    const start = end - address + target
    // A backward jump is a loop, except for the jump to address 1 that ends every program's setup.
    const isLoop = opcode === "Goto" && target <= address && target !== 1
    const head = isLoop ? bytecode[start]?.opcode : undefined
    if (scanEnds.has(opcode) || head === "RowSetRead") scans.push({ start, end })
    // A loop over the rows of a coroutine ends with the coroutine. Any other loop may be a recursive query.
    else if (isLoop && head !== "Yield") return false
  }
  const usesHeap = ({ opcode, retains }: Instruction) => retains || hasClockGuard && opcode.endsWith("Insert")
  const repeated = scans.flatMap(({ end, start }) => bytecode.slice(start, end))
  if ((repeated.some(({ opcode }) => calls.has(opcode)) ? bytecode : repeated).some(usesHeap)) return false
  if (scans.length <= 1) return true
  const areSequential = scans.every(({ start }, offset) => start > (scans[offset - 1]?.end ?? -1))
  return areSequential && !bytecode.some(({ opcode }) => calls.has(opcode))
}
