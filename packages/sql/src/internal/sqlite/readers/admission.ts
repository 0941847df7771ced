/**
 * Decides whether a query may run on the node's event loop. `node:sqlite` cannot interrupt a statement, so the work
 * between two result rows must be bounded. The check therefore inspects the query's bytecode and the row sizes of its
 * tables. This runs in a reader process, because compiling a query and measuring a table can both be slow.
 */
import type { DatabaseSync } from "node:sqlite"
import { bytecodeOf, type Instruction } from "../compiled/boundedPlan.ts"
import { ownTable } from "../determinism/authorizer.ts"

/** The largest row or index key that a query may visit. SQLite reads through a large value to reach later columns. */
export const maxRowBytes: number = 32 * 1024

/** Limits on compilation, which runs on the event loop: once per schema change, and once per query. */
const maxSchemaBytes = 64 * 1024
const maxInstructions = 128
const maxCursors = 8

/** Loading the schema also reads the statistics, and the planner tries every index of a table. */
const maxStatisticsBytes = 128 * 1024
const maxIndexesPerTable = 64

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** The opcodes that do constant work and never jump. There are no functions, sorters or temporary tables. */
const straight = wordsOf(`Add Affinity And BitAnd BitNot BitOr Blob Cast Column Copy DeferredSeek Divide Explain Halt
  IdxRowid Int64 IntCopy Integer IsTrue Multiply Noop Not Null OpenRead Or Real RealAffinity Remainder ResultRow Rowid
  SCopy ShiftLeft ShiftRight String8 Subtract Transaction Variable ZeroOrNull`)

/** The opcodes that may jump to `target`, after at most one B-tree seek. */
const jumps = wordsOf(`DecrJumpZero Eq Ge Goto Gt IdxGE IdxGT IdxLE IdxLT If IfEmpty IfNot Init IsNull Last Le Lt
  MustBeInt Ne NotExists NotFound NotNull Rewind SeekGE SeekGT SeekLE SeekLT SeekRowid`)

const isLoopEnd = ({ opcode }: Instruction): boolean => opcode === "Next" || opcode === "Prev"

/** Whether there is at most one loop, and each of its iterations returns a row or exits the loop. */
const hasBoundedSteps = (bytecode: ReadonlyArray<Instruction>): boolean => {
  const [loop, ...otherLoops] = bytecode.filter(isLoopEnd)
  const body = loop === undefined ? [] : bytecode.slice(loop.target, loop.address)
  const result = body.find(({ opcode }) => opcode === "ResultRow")
  if (otherLoops.length > 0 || loop !== undefined && result === undefined) return false
  const skipsResult = ({ address, target }: Instruction) =>
    loop !== undefined && result !== undefined && address >= loop.target && address < result.address &&
    target > result.address && target <= loop.address
  // The last instruction is exempt: it jumps back to address 1, but only once. `MustBeInt` without a target raises an
  // error instead of jumping.
  return bytecode.slice(0, -1).every((instruction) => {
    const { address, opcode, target } = instruction
    if (instruction === loop || straight.has(opcode) || opcode === "MustBeInt" && target === 0) return true
    return jumps.has(opcode) && target > address && !skipsResult(instruction)
  })
}

/**
 * The tables and indexes that the bytecode opens. Undefined if any of them is internal, or if the query plan may vary.
 */
const treesOf = (database: DatabaseSync, bytecode: ReadonlyArray<Instruction>): ReadonlyArray<string> | undefined => {
  const byRootPage = database.prepare(`SELECT name, tbl_name AS owner,
    (SELECT count(*) FROM pragma_index_list(tbl_name) WHERE partial) AS partial FROM sqlite_schema WHERE rootpage = ?`)
  const trees = bytecode.filter(({ opcode }) => opcode === "OpenRead").map(({ target }) => byRootPage.get(target))
  // Reject a scan of a table with a partial index, because SQLite replans that query for each parameter value.
  const mayVary = bytecode.some(isLoopEnd) && trees.some((tree) => tree?.["partial"] !== 0)
  const isInternal = trees.some((tree) => tree === undefined || String(tree["owner"]).startsWith(ownTable))
  return mayVary || isInternal || trees.length > maxCursors ? undefined : trees.map((tree) => String(tree?.["name"]))
}

/** Reads every page of a table or an index. */
const measure = (database: DatabaseSync, tree: string): { readonly millis: number; readonly isSmall: boolean } => {
  const start = process.hrtime.bigint()
  const row = database.prepare("SELECT mx_payload FROM dbstat WHERE name = ? AND aggregate = 1").get(tree)
  return { millis: Number(process.hrtime.bigint() - start) / 1e6, isSmall: Number(row?.["mx_payload"]) <= maxRowBytes }
}

/**
 * Whether the query may use a subquery or a view. Nested ones can take exponential time to compile, even if the
 * bytecode is short.
 */
const mayNest = (database: DatabaseSync, sql: string): boolean => {
  // Upper case, because the lower case of a Greek sigma depends on the letters around it.
  const text = sql.toUpperCase()
  const views = database.prepare("SELECT name FROM sqlite_schema WHERE type = 'view'").all()
  return text.split(/\bSELECT\b/).length > 2 ||
    views.some(({ name }) => /["'`[\]]/.test(String(name)) || text.includes(String(name).toUpperCase()))
}

/**
 * Counts joins in the SQL, because even a join that the bytecode omits takes time to plan. With a `LIMIT` parameter,
 * SQLite repeats the planning on each run.
 */
const hasManyJoins = (sql: string): boolean => sql.split(/\bjoin\b/i).length > maxCursors

/** Whether the schema may be slow to load, or make a query slow to plan. */
const hasLargeSchema = (database: DatabaseSync): boolean => {
  const numberOf = (sql: string) => Number(database.prepare(sql).get()?.["n"] ?? 0)
  // The limit bounds the scan: 1,000 pages of the minimum size already exceed `maxStatisticsBytes`.
  const statistics = "SELECT pgsize FROM dbstat WHERE name = 'sqlite_stat1' LIMIT 1000"
  const indexes = "SELECT count(*) AS n FROM sqlite_schema WHERE type = 'index' GROUP BY tbl_name"
  return numberOf("SELECT total(length(sql)) AS n FROM sqlite_schema") > maxSchemaBytes ||
    numberOf(`SELECT total(pgsize) AS n FROM (${statistics})`) > maxStatisticsBytes ||
    numberOf(`SELECT max(n) AS n FROM (${indexes})`) > maxIndexesPerTable
}

export interface Verdict {
  readonly isAdmitted: boolean
  /** For each table and index that was measured, whether its rows are small. */
  readonly measured: ReadonlyMap<string, boolean>
  /** How long the scans for this verdict took, in milliseconds. Undefined if the reader failed. */
  readonly scanMillis: number | undefined
}

const rejected: Verdict = { isAdmitted: false, measured: new Map(), scanMillis: 0 }

/** The verdict if the reader failed, for example because the scan timed out. */
export const failed: Verdict = { ...rejected, scanMillis: undefined }

/** `sql` must be a `SELECT`. `known` has earlier measurements that still hold. */
export const judge = (database: DatabaseSync, sql: string, known: Verdict["measured"]): Verdict => {
  if (hasManyJoins(sql) || hasLargeSchema(database) || mayNest(database, sql)) return rejected
  const bytecode = bytecodeOf(database, sql)
  const isBounded = bytecode.length <= maxInstructions && hasBoundedSteps(bytecode)
  const trees = isBounded ? treesOf(database, bytecode) : undefined
  if (trees === undefined) return rejected
  const measured = new Map(known)
  let scanMillis = 0
  for (const tree of trees) {
    if (measured.has(tree)) continue
    const found = measure(database, tree)
    measured.set(tree, found.isSmall)
    scanMillis += found.millis
  }
  return { isAdmitted: trees.every((tree) => measured.get(tree)), measured, scanMillis }
}
