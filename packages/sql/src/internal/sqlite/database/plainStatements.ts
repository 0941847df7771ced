/**
 * Recognizes the plain statements: those that store and compare given values, and so have the same effect with every
 * SQLite version. Versions differ in how they convert between real numbers and text, in their functions, in the order
 * in which they visit rows, and in the syntax that they accept.
 *
 * The compiled program shows what a statement computes, also in defaults, constraints, indexes and foreign key actions.
 * The text shows where values come from. An unrecognized statement is not plain.
 */
import { listAt, literal, type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import type { Tokens } from "../../statements/parsing/script.ts"
import type { Request, Value } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"
import { ownTable } from "../determinism/authorizer.ts"

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "))

const decimal = /^\s*[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?\s*$/i

/**
 * Whether every version converts the value alike, whichever type its column has. Node binds each number as a real
 * number, which versions format alike up to 15 digits.
 */
const isExact = (value: Value): boolean => {
  if (typeof value === "number") return Number.isInteger(value) && Math.abs(value) < 1e15
  if (typeof value !== "string" || !decimal.test(value)) return true
  return /^\s*[-+]?\d{1,19}\s*$/.test(value) && BigInt.asIntN(64, BigInt(value)) === BigInt(value)
}

/** Functions that convert nothing, or that this package implements. */
const exactFunction = new RegExp(
  String.raw`^(?:count|last_insert_rowid|current_(?:date|time|timestamp)|${ownTable}\w*)\(`
)

/** The operand of `Halt` for `OR FAIL`, which keeps the rows that the statement has visited so far. */
const keepsVisitedRows = 3

const computes = ({ opcode, p2, p4 }: Readonly<Record<string, Value>>): boolean => {
  if (/^(?:Function|PureFunc|AggStep)/.test(String(opcode))) return !exactFunction.test(String(p4))
  if (String(opcode).startsWith("Halt")) return p2 === keepsVisitedRows
  // The opcodes of virtual tables start with V and a capital.
  return opcode === "String8" ? !isExact(String(p4)) : /^(?:Real|Cast|Concat|V[A-Z]\w*)$/.test(String(opcode))
}

/** The errors of compilation that do not depend on the syntax that a version accepts. */
const isAboutNames = (message: string): boolean =>
  /^no such (?:table|column|index)|already exists$|has no column named|^duplicate column name/.test(message)

/** The words with which a statement can choose between rows. */
const choosing = words("select join with group distinct")
/** The opcodes with which a program visits more than one row. `Gosub` serves each alternative of an `OR`. */
const loops = ["Next", "Prev", "Gosub"]
const operators = words("+ - * / %")
const beforeOperand = words("( , = < > . select returning and between")

const isArithmetic = ({ word }: Token, at: number, tokens: ReadonlyArray<Token>): boolean => {
  if (!operators.has(word)) return false
  const isSignOrStar = word === "*" || /^\d/.test(tokens[at + 1]?.word ?? "")
  return !isSignOrStar || !beforeOperand.has(tokens[at - 1]?.word ?? "")
}

const afterAssignments = words("where returning on")

/** Separates the assignments of `UPDATE` and `DO UPDATE` from the rest of a statement that has no subquery. */
const splitAssignments = (tokens: Tokens): { readonly assignments: ReadonlyArray<Tokens>; readonly rest: Tokens } => {
  const start = tokens.findIndex(({ word }) => word === "set")
  if (start < 0) return { assignments: [], rest: tokens }
  const found = tokens.findIndex(({ word }, at) => at > start && afterAssignments.has(word))
  const end = found < 0 ? tokens.length : found
  const { assignments, rest } = splitAssignments(tokens.slice(end))
  return {
    assignments: [...listAt(tokens.slice(0, end), start).items, ...assignments],
    rest: [...tokens.slice(0, start), ...rest]
  }
}

interface Column {
  readonly name: string
  /** Whether its affinity is `INTEGER`, `REAL` or `NUMERIC`. */
  readonly isNumeric: boolean
  readonly isKey: boolean
  readonly isGenerated: boolean
}

/** A value from another column may be converted. So may the result of arithmetic, unless the column is numeric. */
const isPlainAssignment = (tokens: ReadonlyArray<Token>, columns: ReadonlyArray<Column>): boolean => {
  const target = unquoted(tokens[0])
  const names = new Set(tokens.filter(({ word }) => !word.startsWith("'")).map(unquoted))
  return columns.every(({ isNumeric, name }) =>
    name === target ? isNumeric || !tokens.some(isArithmetic) : !names.has(name)
  )
}

/** Whether a condition compares a numeric column with one that may hold text, which converts that text. */
const comparesTypes = (tokens: ReadonlyArray<Token>, columns: ReadonlyArray<Column>): boolean => {
  const start = tokens.findIndex(({ word }) => word === "where")
  const types = new Set<boolean>()
  let isBetween = false
  for (const token of start < 0 ? [] : tokens.slice(start)) {
    const { word } = token
    if (word === "returning") break
    if (word === "or" || word === "and" && !isBetween) types.clear()
    isBetween = word === "between" || isBetween && word !== "and"
    for (const { isNumeric, name } of columns) {
      if (!word.startsWith("'") && name === unquoted(token)) types.add(isNumeric)
    }
    if (types.size > 1) return true
  }
  return false
}

/** Classifies statements against one schema. Use a new instance after the schema has changed. */
export class PlainStatements {
  readonly #connection: SqliteConnection
  readonly #known = new Map<string, boolean>()

  constructor(connection: SqliteConnection) {
    this.#connection = connection
  }

  has({ params, sql }: Request): boolean {
    const isPlain = this.#known.get(sql) ?? this.#isPlain(sql)
    this.#known.set(sql, isPlain)
    return isPlain && params.every(isExact)
  }

  #isPlain(sql: string): boolean {
    const tokens = tokensOf(sql)
    const [first = "", ...others] = tokens.map(({ word }) => word)
    if (["savepoint", "release", "rollback"].includes(first)) return true
    if (first === "pragma") return ["foreign_keys", "defer_foreign_keys", "user_version"].includes(others[0] ?? "")
    // Only `ADD COLUMN` is plain, unless it evaluates an expression for the existing rows.
    if (first === "alter") return others[2] === "add" && !others.some((word) => /^(?:check|constraint|as)$/.test(word))
    if (first === "create" && ["view", "trigger"].includes(others[0] ?? "")) return true
    if (others.some((word) => choosing.has(word))) return false
    if (first === "create" || first === "drop") return this.#isPlainProgram(sql, () => true)
    if (!["select", "insert", "replace", "update", "delete"].includes(first)) return false
    if (first === "update" && others.includes("from") || this.#namesViewOrModule(tokens)) return false
    return this.#isPlainProgram(sql, (opcodes, columns) => {
      const { assignments, rest } = splitAssignments(tokens)
      const setsKey = opcodes.has("NoConflict") ||
        assignments.some(([target]) => /^(?:_?rowid_?|oid|\()$/.test(unquoted(target))) ||
        columns.some(({ isKey, name }) => isKey && assignments.some(([target]) => unquoted(target) === name))
      // The order of several rows decides which of them a limit selects, and whether they can change a unique key.
      const usesOrder = others.includes("limit") || first === "update" && setsKey
      if (usesOrder && loops.some((opcode) => opcodes.has(opcode))) return false
      if (rest.some(isArithmetic) || comparesTypes(rest, columns)) return false
      return assignments.every((each) => isPlainAssignment(each, columns))
    })
  }

  #isPlainProgram(sql: string, accepts: (opcodes: ReadonlySet<Value>, written: ReadonlyArray<Column>) => boolean) {
    const tables = [...this.#connection.tablesWrittenBy(sql)]
    if (tables.some((table) => this.#hasTrigger(table))) return false
    const columns = tables.flatMap((table) => this.#columnsOf(table))
    if (columns.some(({ isGenerated }) => isGenerated)) return false
    try {
      const program = this.#connection.rowsOf(`EXPLAIN ${sql}`)
      return !program.some(computes) && accepts(new Set(program.map(({ opcode = null }) => opcode)), columns)
    } catch (error) {
      // Rethrows the errors of this node, such as a corrupt file.
      return isAboutNames(this.#connection.rejectionOf(error).message)
    }
  }

  #namesViewOrModule(tokens: ReadonlyArray<Token>): boolean {
    const names = new Set(tokens.map(unquoted))
    return this.#connection.rowsOf("SELECT name FROM sqlite_schema WHERE type <> 'trigger' AND rootpage = 0")
      .some(({ name }) => names.has(String(name).toLowerCase()))
  }

  #hasTrigger(table: string): boolean {
    const query = `SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ${literal(table)} COLLATE NOCASE`
    return this.#connection.rowsOf(query).length > 0
  }

  #columnsOf(table: string): ReadonlyArray<Column> {
    return this.#connection.rowsOf(`PRAGMA table_xinfo(${literal(table)})`).map(({ hidden, name, pk, type }) => ({
      name: String(name).toLowerCase(),
      isNumeric: /int/i.test(String(type)) || !/^$|^any$|char|clob|text|blob/i.test(String(type)),
      isKey: pk !== 0,
      isGenerated: hidden !== 0
    }))
  }
}
