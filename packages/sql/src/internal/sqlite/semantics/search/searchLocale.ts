/**
 * The result of `fts5_locale` starts with random bytes that identify the connection. FTS5 strips them from a column
 * value or a `MATCH` query, so only those two uses are deterministic.
 */
import { tokensOf, unquoted } from "../../../statements/parsing/scanner.ts"
import type { Value } from "../../../statements/protocol/statement.ts"

export type Bytecode = ReadonlyArray<Readonly<Record<string, Value>>>

export const localeDenial =
  "the result of fts5_locale() is different on each node: pass it directly to an FTS5 column or to MATCH"

export const callsLocale = (sql: string): boolean =>
  /fts5_locale/i.test(sql) &&
  tokensOf(sql).some((token, at, tokens) => unquoted(token) === "fts5_locale" && tokens[at + 1]?.word === "(")

/** The statement or trigger that contains an instruction. Each has its own addresses, registers and cursors. */
export const subprogramAt = (program: Bytecode, at: number): Bytecode => {
  const end = program.findIndex(({ addr }, other) => other > at && addr === 0)
  return program.slice(at - Number(program[at]?.["addr"]), end < 0 ? undefined : end)
}

const reachesFts5 = (program: Bytecode, result: number, isFts5: (table: unknown) => boolean): boolean => {
  // Follow the value to its new register if an `INSERT` copies the rows of its `SELECT` into column order.
  const copy = program.find(({ opcode, p1 }, at) =>
    (opcode === "SCopy" || opcode === "Copy") && p1 === result &&
    program.slice(at).find((next) => !/^(?:S?Copy|Null|IsNull|MustBeInt)$/.test(String(next["opcode"])))?.["opcode"] ===
      "VUpdate"
  )
  const register = Number(copy?.["p2"] ?? result)
  // Reject a cast, which changes the value without moving it to another register.
  if (program.some(({ opcode, p1 }) => opcode === "Cast" && p1 === result)) return false
  return program.some(({ opcode, p2, p3, p4 }) => {
    // Two row IDs precede the columns of `VUpdate`, and two integers precede the arguments of `VFilter`.
    const offset = register - Number(p3) - 2
    if (offset < 0) return false
    // The plan of an FTS5 query has one item per argument, and `M` stands for `MATCH`.
    if (opcode === "VFilter") return String(p4).match(/\D\d*/g)?.[offset]?.startsWith("M") === true
    // Accept a write to any column except the two hidden ones at the end, unless `RETURNING` could expose the value.
    return opcode === "VUpdate" && offset < Number(p2) - 4 && isFts5(p4) &&
      !program.some((other) => other["opcode"] === "ResultRow")
  })
}

/**
 * Whether the program may use a result of `fts5_locale` outside an FTS5 column or `MATCH`. `isFts5` tests a virtual
 * table operand.
 */
export const exposesLocale = (program: Bytecode, isFts5: (table: unknown) => boolean): boolean => {
  const checked = new Set<unknown>()
  return program.some(({ addr, opcode, p3, p4 }, at) => {
    if (addr === 0) checked.clear()
    if (opcode !== "Function" || p4 !== "fts5_locale(2)" || checked.has(p3)) return false
    checked.add(p3)
    return !reachesFts5(subprogramAt(program, at), Number(p3), isFts5)
  })
}
