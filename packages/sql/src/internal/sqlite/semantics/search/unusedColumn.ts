/**
 * Recognizes a column that SQLite reads and never uses. For `GROUP BY`, and for `DISTINCT` with `ORDER BY`, SQLite
 * passes every referenced column through a sorter, even if only a grouping expression needs that column.
 */
import type { Bytecode } from "./searchLocale.ts"

/** The opcodes that read no register of an expression. Any other opcode may read its first and third operands. */
const readsNothing =
  /^(?:Init|Noop|Explain|Integer|Null|Jump|Compare|Transaction|TableLock|Column|Rowid|IdxRowid|DeferredSeek|Rewind|Next|InitCoroutine|Function|Open.+|Sorter.+|V(?:Open|Column|Next))$/

/** The opcodes whose second operand is an input too. */
const readsSecond = /^(?:Add|Subtract|Multiply|Divide|Remainder|Concat|And|Or|BitAnd|BitOr|Shift.+)$/

/** Whether any instruction may read the accumulator. A function call reads it through a `Copy` instruction. */
const mayRead = (program: Bytecode, accumulator: number): boolean =>
  program.some(({ opcode, p1, p2, p3 }) =>
    opcode === "Copy"
      ? Number(p1) <= accumulator && accumulator <= Number(p1) + Number(p3)
      : !readsNothing.test(String(opcode)) &&
        (p1 === accumulator || p3 === accumulator || p2 === accumulator && readsSecond.test(String(opcode)))
  )

/** Whether the subroutine that starts a new group clears this register. */
const isAccumulator = (program: Bytecode, register: number): boolean =>
  program.some(({ opcode, p2, p3 }, at) =>
    opcode === "Null" && Number(p2) <= register && register <= Number(p3) &&
    program[at + 1]?.["opcode"] === "Integer" && program[at + 2]?.["opcode"] === "Return"
  )

/** The instruction at `address` reads a column. Returns whether that value only reaches unused accumulators. */
export const isUnused = (program: Bytecode, address: number): boolean => {
  const end = program.findIndex(({ opcode }, at) =>
    at > address && !/^(?:V?Column|(?:Idx)?Rowid|RealAffinity)$/.test(String(opcode))
  )
  const record = program[end]
  const insert = program[end + 1]
  if (record?.["opcode"] !== "MakeRecord" || insert?.["opcode"] !== "SorterInsert") return false
  const field = Number(program[address]?.["p3"]) - Number(record["p1"])
  const output = program.find(({ opcode, p1 }) => opcode === "SorterData" && p1 === insert["p1"])?.["p3"]
  const reads = program.filter(({ opcode, p1, p2 }) => opcode === "Column" && p1 === output && p2 === field)
  return reads.length > 0 &&
    reads.every(({ p3 }) => isAccumulator(program, Number(p3)) && !mayRead(program, Number(p3)))
}
