/**
 * Detects statements that expose the per-connection state of FTS5. Format version 4 runs the check with each statement.
 * Older versions run it only before logging, where a concurrent schema change can evade it. The check reads the
 * bytecode, which includes views and triggers and shows how a column is used.
 */
import type { DatabaseSync } from "node:sqlite"
import { quote, textOf, tokensOf } from "../../../statements/parsing/scanner.ts"
import { isDropTable, kindOf } from "../../../statements/parsing/statementKind.ts"
import type { Rejection, Request, Value } from "../../../statements/protocol/statement.ts"
import { definitions, isFts5 } from "../../catalog.ts"
import { isTableFromQuery } from "../dateExpressions.ts"
import { type Bytecode, callsLocale, exposesLocale, localeDenial, subprogramAt } from "./searchLocale.ts"
import { rowsIfValid, withTrigger } from "./triggerSandbox.ts"
import { isUnused } from "./unusedColumn.ts"

interface Verdict {
  readonly denial?: string
  readonly callsAuxiliary?: boolean
}

/** The limits of the cached SQL strings: their number, and their total length. */
const maxCached = 500
const maxCachedLength = 5_000_000

/** The functions that take a cursor ID as their first argument. */
const auxiliary = /^(?:bm25|highlight|snippet|fts5_get_locale)\(/

/** Whether a value is the query `*id` or `*reads`. Both can put a per-connection counter in an error message. */
const isDebugQuery = (value: Value | undefined): boolean =>
  typeof value === "string" && /^\* *(?:id|reads)(?: |$)/i.test(value)
const debugDenial = "the full-text queries '*id' and '*reads' are different on each node"

/** Removes the cursor ID from an error. `isDebugQuery` misses a computed query such as `'*' || 'id'`. */
export const withoutCursorId = (rejection: Rejection): Rejection =>
  rejection.message.startsWith("no such cursor: ") ? { ...rejection, message: "no such cursor" } : rejection

/** `OPFLAG_NOCHNG`: an `UPDATE` passes the column back to its table unchanged. */
const unchanged = 1

/** The operands that identify an FTS5 table, and the hidden column that is named after the table. */
const operandsOf = (sample: Bytecode): readonly [table: unknown, column: unknown] => [
  sample.find(({ opcode }) => opcode === "VOpen")?.["p4"],
  sample.find(({ opcode }) => opcode === "VColumn")?.["p2"]
]

const argumentDenial = "the first argument of a function such as bm25 must be the name of its FTS5 table: " +
  "with another column, the result is different on each node"

/**
 * Whether an auxiliary function may take an ordinary value as a cursor ID. `hidden` maps each FTS5 table to its hidden
 * column.
 */
const forgesCursorId = (program: Bytecode, hidden: ReadonlyMap<unknown, unknown>): boolean => {
  if (!program.some(({ opcode, p4 }) => opcode === "VOpen" && hidden.has(p4))) return false
  const tableOfCursor = new Map<unknown, unknown>()
  const safeRegisters = new Set<unknown>()
  return program.some(({ opcode, p1, p2, p3, p4 }) => {
    if (opcode === "VOpen") tableOfCursor.set(p1, p4)
    if (opcode === "Rowid") safeRegisters.delete(p2)
    // The register of an `Affinity` opcode is unsafe: for `WHERE rowid = 1`, it may hold the constant 1, not a column.
    if (opcode === "Affinity") safeRegisters.delete(p1)
    if (opcode === "VColumn") {
      const table = tableOfCursor.get(p1)
      // Columns of other virtual tables are safe too, because the `snippet` of FTS3 and FTS4 checks its argument.
      if (!hidden.has(table) || hidden.get(table) === p2) safeRegisters.add(p3)
      else safeRegisters.delete(p3)
    }
    return opcode === "Function" && auxiliary.test(String(p4)) && !safeRegisters.delete(p2)
  })
}

/** Whether the program uses the column that `sample` selects, other than as the argument of an auxiliary function. */
const usesAsValue = (program: Bytecode, sample: Bytecode): boolean => {
  const [table, column] = operandsOf(sample)
  const tableOfCursor = new Map<unknown, unknown>()
  /** The registers that hold the column and have not been passed to an auxiliary function yet. */
  const pending = new Set<unknown>()
  for (const [at, { addr, opcode, p1, p2, p3, p4, p5 }] of program.entries()) {
    if (opcode === "VOpen") tableOfCursor.set(p1, p4)
    if (opcode === "Function" && auxiliary.test(String(p4))) pending.delete(p2)
    // Allow the column as an argument of `match`. SQLite calls `match` only if the index is unusable, and that call
    // always fails.
    if (opcode === "Function" && p4 === "match(2)") pending.delete(Number(p2) + 1)
    if (opcode !== "VColumn") continue
    if (pending.has(p3)) return true
    const isHidden = tableOfCursor.get(p1) === table && p2 === column && p5 !== unchanged
    if (isHidden && !isUnused(subprogramAt(program, at), Number(addr))) pending.add(p3)
  }
  return pending.size > 0
}

/** `OPFLAG_LENGTHARG` and `OPFLAG_TYPEOFARG`: only the column's length or type is needed. */
const withoutContent = 0xc0

/** Whether the program reads the content of `block`, the second column of the `_data` table with this root page. */
const readsBlocks = (program: Bytecode, root: Value | undefined): boolean =>
  program.some((open, at) =>
    open["opcode"] === "OpenRead" && open["p2"] === root &&
    subprogramAt(program, at).some(({ opcode, p1, p2, p5 }) =>
      p1 === open["p1"] && (opcode === "RowData" || opcode === "Column" && p2 === 1 && !(Number(p5) & withoutContent))
    )
  )

export class SearchState {
  /** Set if the last check has run `EXPLAIN` on a write, which resets `changes()` to 0. */
  explained: { readonly callsChanges: boolean } | undefined
  readonly #database: DatabaseSync
  readonly #verdicts = new Map<string, Verdict>()
  #cachedLength = 0
  /** The root page of each FTS5 table's `_data` table. */
  #tables: ReadonlyMap<string, Value | undefined> | undefined
  #isInUse: boolean | undefined

  constructor(database: DatabaseSync) {
    this.#database = database
  }

  /** Must be called whenever statements may compile differently. */
  clear(): void {
    this.#verdicts.clear()
    this.#cachedLength = 0
    this.#tables = this.#isInUse = undefined
  }

  /** Whether the schema may have an FTS5 table or a call to `fts5_locale`. */
  get isInUse(): boolean {
    const mentions = "SELECT 1 FROM sqlite_schema WHERE sql LIKE '%fts5%'"
    return this.#isInUse ??= this.#database.prepare(mentions).get() !== undefined
  }

  /** Returns the reason to reject a statement, or undefined to allow it. `around` wraps `#inspect` on a cache miss. */
  denialOf({ params, sql }: Request, around = (inspect: () => Verdict): Verdict => inspect()): string | undefined {
    this.explained = undefined
    if (!this.isInUse && !callsLocale(sql)) return undefined
    let verdict = this.#verdicts.get(sql)
    if (verdict === undefined) {
      verdict = around(() => this.#inspect(sql))
      this.#verdicts.set(sql, verdict)
      this.#cachedLength += sql.length
      if (this.#verdicts.size > maxCached || this.#cachedLength > maxCachedLength) this.clear()
    }
    return verdict.callsAuxiliary === true && params.some(isDebugQuery) ? debugDenial : verdict.denial
  }

  #readTables(): ReadonlyMap<string, Value | undefined> {
    const rootOf = this.#database.prepare("SELECT rootpage FROM sqlite_schema WHERE type = 'table' AND name = ?")
    const tables = this.#database.prepare(definitions).all().filter(({ sql }) => isFts5(String(sql)))
    return new Map(tables.map(({ name }) => [String(name), rootOf.get(`${String(name)}_data`)?.["rootpage"]]))
  }

  #inspect(sql: string): Verdict {
    const tokens = tokensOf(sql)
    const text = textOf(sql, tokens)
    if (tokens[0]?.word === "create" && tokens[1]?.word === "trigger") return this.#inspectTrigger(text)
    // Skip `EXPLAIN` for pragmas, which SQLite may run while compiling, and for schema changes that run no query.
    // `DROP TABLE` still needs `EXPLAIN`, because a drop can fire triggers through a foreign key.
    if (tokens[0]?.word === "pragma" || kindOf(text) === "schema" && !isTableFromQuery(tokens) && !isDropTable(text)) {
      return callsLocale(sql) ? { denial: localeDenial } : {}
    }
    const program = rowsIfValid(this.#database, `EXPLAIN ${text}`)
    if (kindOf(text) !== "read") this.explained = { callsChanges: program.some(({ p4 }) => p4 === "changes(0)") }
    const tables = this.#tables ??= this.#readTables()
    const sampleOf = (name: string) =>
      rowsIfValid(this.#database, `EXPLAIN SELECT ${quote(name)} FROM main.${quote(name)}`)
    const isSearchTable = (table: unknown) => [...tables.keys()].flatMap(sampleOf).some(({ p4 }) => p4 === table)
    if (exposesLocale(program, isSearchTable)) return { denial: localeDenial }
    const readsColumns = program.some(({ opcode }) => opcode === "VColumn")
    for (const [name, root] of tables) {
      // The hidden column that is named after the table holds a cursor ID.
      if (readsColumns && usesAsValue(program, sampleOf(name))) {
        return {
          denial: `the hidden column ${name} is different on each node: use it only with MATCH, `
            + "or with a function such as bm25 in a query without GROUP BY or window functions"
        }
      }
      // After a `rebuild`, the stored index contains a configuration cookie that depends on the connection.
      if (readsBlocks(program, root)) return { denial: `the blocks of ${name}_data are different on each node` }
    }
    const callsAuxiliary = program.some(({ opcode, p4 }) => opcode === "Function" && auxiliary.test(String(p4)))
    if (callsAuxiliary && forgesCursorId(program, new Map([...tables.keys()].map(sampleOf).map(operandsOf)))) {
      return { denial: argumentDenial }
    }
    return callsAuxiliary && program.some(({ p4 }) => isDebugQuery(p4)) ? { denial: debugDenial } : { callsAuxiliary }
  }

  /** Rejects a trigger if this check would reject a write that fires it. */
  #inspectTrigger(sql: string): Verdict {
    return withTrigger(this.#database, sql, (sandbox, writes) => {
      const state = new SearchState(sandbox)
      return writes.map((write) => state.#inspect(write)).find(({ denial }) => denial !== undefined) ?? {}
    })
  }
}
