/**
 * Detects statements that expose the per-connection state of FTS5. The check precedes the log, so logged commands keep
 * their semantics. It reads the bytecode, which includes views and triggers and shows how a column is used.
 */
import type { DatabaseSync } from "node:sqlite"
import { definitions, isFts5, quote } from "../database/catalog.ts"
import { textOf, tokensOf, unquoted } from "../parsing/scanner.ts"
import { kindOf } from "../parsing/statementKind.ts"
import type { Request, Value } from "../protocol/statement.ts"
import { isTableFromQuery } from "../semantics/dateExpressions.ts"
import { mayBeLocal } from "./errorClassification.ts"

type Bytecode = ReadonlyArray<Readonly<Record<string, Value>>>

interface Verdict {
  readonly denial?: string
  readonly callsAuxiliary?: boolean
}

/** The limits of the cached SQL strings: their number, and the length of each. */
const [maxCached, maxCachedLength] = [500, 10_000] as const

/** The functions that take a cursor ID as their first argument. */
const auxiliary = /^(?:bm25|highlight|snippet|fts5_get_locale)\(/

/** With these queries, an auxiliary function fails with an error that contains a per-connection counter. */
const isDebugQuery = (value: Value | undefined): boolean =>
  typeof value === "string" && /^\* *(?:id|reads)(?: |$)/i.test(value)
const debugDenial = "the full-text queries '*id' and '*reads' are different on each node"

/** The result of `fts5_locale` starts with random bytes that identify the connection. */
const callsLocale = (sql: string): boolean =>
  /fts5_locale/i.test(sql) &&
  tokensOf(sql).some((token, at, tokens) => unquoted(token) === "fts5_locale" && tokens[at + 1]?.word === "(")

/** `OPFLAG_NOCHNG`: an `UPDATE` passes the column back to its table unchanged. */
const unchanged = 1

/** Whether the program uses the column that `sample` selects, other than as the argument of an auxiliary function. */
const usesAsValue = (program: Bytecode, sample: Bytecode): boolean => {
  const table = sample.find(({ opcode }) => opcode === "VOpen")?.["p4"]
  const column = sample.find(({ opcode }) => opcode === "VColumn")?.["p2"]
  const tableOfCursor = new Map<unknown, unknown>()
  /** The registers that hold the column and have not been passed to an auxiliary function yet. */
  const pending = new Set<unknown>()
  for (const { opcode, p1, p2, p3, p4, p5 } of program) {
    if (opcode === "VOpen") tableOfCursor.set(p1, p4)
    if (opcode === "Function" && auxiliary.test(String(p4))) pending.delete(p2)
    // SQLite calls `match` only where it cannot use the index. That call fails whatever the value is.
    if (opcode === "Function" && p4 === "match(2)") pending.delete(Number(p2) + 1)
    if (opcode !== "VColumn") continue
    if (pending.has(p3)) return true
    if (tableOfCursor.get(p1) === table && p2 === column && p5 !== unchanged) pending.add(p3)
  }
  return pending.size > 0
}

export class SearchState {
  /** Set if the last check has explained its statement. Explaining a write resets `changes()` to 0. */
  explained: { readonly callsChanges: boolean } | undefined
  readonly #database: DatabaseSync
  readonly #verdicts = new Map<string, Verdict>()
  #tables: ReadonlyArray<string> | undefined

  constructor(database: DatabaseSync) {
    this.#database = database
  }

  /** Must be called whenever statements may compile differently. */
  clear(): void {
    this.#verdicts.clear()
    this.#tables = undefined
  }

  /** Returns the reason to keep a statement out of the log, or undefined to allow it. */
  denialOf({ params, sql }: Request): string | undefined {
    this.explained = undefined
    if (callsLocale(sql)) return "the result of fts5_locale() is different on each node"
    this.#tables ??= this.#database.prepare(definitions).all()
      .filter((table) => isFts5(String(table["sql"]))).map(({ name }) => String(name))
    if (this.#tables.length === 0) return undefined
    const verdict = this.#verdicts.get(sql) ?? this.#inspect(sql, this.#tables)
    if (this.#verdicts.size >= maxCached) this.#verdicts.clear()
    if (sql.length <= maxCachedLength) this.#verdicts.set(sql, verdict)
    return verdict.callsAuxiliary === true && params.some(isDebugQuery) ? debugDenial : verdict.denial
  }

  #inspect(sql: string, tables: ReadonlyArray<string>): Verdict {
    const all = tokensOf(sql)
    const tokens = all.slice(all.findIndex(({ word }) => word !== ";"))
    const text = textOf(sql, tokens)
    // SQLite runs some pragmas while it compiles them.
    if (tokens[0]?.word === "pragma" || kindOf(text) === "schema" && !isTableFromQuery(tokens)) return {}
    const program = this.#explain(text)
    this.explained = { callsChanges: program.some(({ p4 }) => p4 === "changes(0)") }
    const readsColumns = program.some(({ opcode }) => opcode === "VColumn")
    const rootOf = this.#database.prepare("SELECT rootpage FROM sqlite_schema WHERE type = 'table' AND name = ?")
    for (const name of tables) {
      // The hidden column that is named after the table holds a cursor ID.
      if (readsColumns && usesAsValue(program, this.#explain(`SELECT ${quote(name)} FROM main.${quote(name)}`))) {
        return {
          denial:
            `the hidden column ${name} is different on each node: use it only with MATCH or a function such as bm25`
        }
      }
      // After a `rebuild`, the stored index contains a configuration cookie that depends on the connection.
      const root = rootOf.get(`${name}_data`)?.["rootpage"]
      if (program.some(({ opcode, p2 }) => opcode === "OpenRead" && p2 === root)) {
        return { denial: `the table ${name}_data is different on each node` }
      }
    }
    const callsAuxiliary = program.some(({ opcode, p4 }) => opcode === "Function" && auxiliary.test(String(p4)))
    return callsAuxiliary && program.some(({ p4 }) => isDebugQuery(p4)) ? { denial: debugDenial } : { callsAuxiliary }
  }

  /** A statement that does not compile has no bytecode, and reports its error when it runs. */
  #explain(sql: string): Bytecode {
    try {
      return this.#database.prepare(`EXPLAIN ${sql}`).all()
    } catch (error) {
      if (mayBeLocal(error)) throw error
      return []
    }
  }
}
