/**
 * Finds a row that the upgrade from format version 1 would change or invalidate.
 *
 * Generated columns and `CHECK` constraints can call functions whose results differ between the versions. For example,
 * `unixepoch(t) / 3600` becomes an integer division. Each row of such a table is inserted into two scratch databases,
 * one with the old functions and one with the new. SQLite thus recomputes the row as an `UPDATE` would, including
 * column affinity and generated columns that depend on each other.
 */
import { DatabaseSync, type StatementSync } from "node:sqlite"
import { mayBeLocal, messageOf } from "../determinism/errorClassification.ts"
import { dateFunctions, install } from "../determinism/sqlFunctions.ts"
import { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { textOf, tokensOf } from "../parsing/scanner.ts"
import type { Value } from "../protocol/statement.ts"
import { checkExpressions, rowExpressions } from "../semantics/dateExpressions.ts"
import { quote } from "./catalog.ts"
import { callsChangedFunction } from "./formatVersion.ts"

type Values = ReadonlyArray<Value>

/** A generated column or a `CHECK` constraint. */
interface Output {
  readonly sql: string
  readonly isKept: (before: Value, after: Value) => boolean
  readonly problem: string
}

interface Table {
  readonly name: string
  readonly definition: string
  /** The row ID and the columns that are not generated. */
  readonly inputs: ReadonlyArray<string>
  /** The `inputs` that identify a row. */
  readonly key: ReadonlyArray<string>
  readonly outputs: ReadonlyArray<Output>
}

const isIdentical = (a: Value, b: Value): boolean =>
  a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : a === b

const asInteger = (value: Value): Value => typeof value === "number" && Number.isInteger(value) ? BigInt(value) : value

/** Compares as SQLite does, so that 1.0 equals 1. */
const isEqual = (a: Value, b: Value): boolean => isIdentical(asInteger(a), asInteger(b))

const describeTable = (database: DatabaseSync, name: string, definition: string): Table => {
  const pragma = (pragma: string) => database.prepare(`PRAGMA main.${pragma}(${quote(name)})`).all()
  const columns = pragma("table_xinfo").map(({ hidden, name, pk }) => ({ hidden, name: String(name), pk }))
  const aliases = pragma("table_list")[0]?.["wr"] === 1 ? [] : ["_rowid_", "rowid", "oid"]
  const rowId = aliases.filter((alias) => columns.every(({ name }) => name.toLowerCase() !== alias)).slice(0, 1)
  const childKeys = pragma("foreign_key_list").map(({ from }) => from)
  const generated = columns.filter(({ hidden }) => hidden !== 0).map(({ name }): Output => ({
    sql: quote(name),
    // A foreign key must also keep its type, because 1.0 and 1 match different rows of a TEXT parent key.
    isKept: childKeys.includes(name) ? isIdentical : isEqual,
    problem: `would get a different value in the generated column ${quote(name)}`
  }))
  const checks = checkExpressions(tokensOf(definition)).map((tokens): Output => ({
    sql: `CASE WHEN NOT (${textOf(definition, tokens)}) THEN 'violated' END`,
    isKept: (before, after) => after === null || before !== null,
    problem: `would violate CHECK (${textOf(definition, tokens)})`
  }))
  return {
    name,
    definition,
    inputs: [...rowId, ...columns.filter(({ hidden }) => hidden === 0).map(({ name }) => quote(name))],
    key: rowId.length > 0 ? rowId : columns.filter(({ pk }) => pk !== 0).map(({ name }) => quote(name)),
    outputs: [...generated, ...checks]
  }
}

const affectedTables = (database: DatabaseSync): ReadonlyArray<Table> =>
  database.prepare("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 ORDER BY name").all()
    .filter(({ sql }) => rowExpressions(tokensOf(String(sql))).some(callsChangedFunction))
    .map(({ name, sql }) => describeTable(database, String(name), String(sql)))

const select = (database: DatabaseSync, columns: ReadonlyArray<string>, from: string): StatementSync => {
  const statement = database.prepare(`SELECT ${columns.map((sql, at) => `${sql} AS c${at}`).join()} FROM ${from}`)
  statement.setReadBigInts(true)
  return statement
}

/** Creates the table in `scratch`. Returns a function that computes a row's outputs, or an error message. */
const evaluator = (scratch: DatabaseSync, version: 1 | 2, { definition, inputs, name, outputs }: Table) => {
  let timeAndSeed: TimeAndSeed
  install(scratch, version, () => timeAndSeed)
  scratch.exec("PRAGMA foreign_keys = OFF; PRAGMA ignore_check_constraints = ON; BEGIN")
  scratch.exec(definition)
  const clear = scratch.prepare(`DELETE FROM ${quote(name)}`)
  const insert = scratch.prepare(
    `INSERT OR ABORT INTO ${quote(name)} (${inputs.join()}) VALUES (${inputs.map(() => "?").join()})`
  )
  const read = select(scratch, outputs.map(({ sql }) => sql), quote(name))
  return (row: Values): Values | string => {
    timeAndSeed = new TimeAndSeed({ at: 0, seed: "" })
    timeAndSeed.barredFunctions = dateFunctions
    try {
      clear.run()
      insert.run(...row)
      return Object.values(read.get() ?? {})
    } catch (error) {
      if (mayBeLocal(error)) throw error
      return messageOf(error)
    }
  }
}

const problemOf = ({ outputs }: Table, before: Values | string, after: Values | string): string | undefined => {
  // A row that is already invalid does not prevent the upgrade.
  if (typeof before === "string") return undefined
  if (typeof after === "string") return `would become invalid (${after})`
  return outputs.find(({ isKept }, at) => !isKept(before[at] ?? null, after[at] ?? null))?.problem
}

export class UpgradeCheck {
  readonly #database: DatabaseSync
  /** The row that prevented the last upgrade. */
  #last: { readonly definition: string; readonly key: Values } | undefined

  constructor(database: DatabaseSync) {
    this.#database = database
  }

  /** Throws if any row prevents the upgrade. */
  checkAllRows(): void {
    for (const table of affectedTables(this.#database)) this.#check(table, [])
  }

  /**
   * Throws if the row that prevented the last upgrade still does, which saves each retry a scan. A restarted node may
   * report another row, but it also rejects the upgrade.
   */
  checkLastRow(): void {
    for (const table of affectedTables(this.#database)) {
      if (table.definition === this.#last?.definition) this.#check(table, this.#last.key)
    }
  }

  /** Checks the row with this key, or all rows if the key is empty. */
  #check(table: Table, key: Values): void {
    const { definition, inputs, name } = table
    const filter = key.length === 0 ? "" : ` WHERE ${table.key.map((column) => `${column} IS ?`).join(" AND ")}`
    const rows = select(this.#database, inputs, `main.${quote(name)} NOT INDEXED${filter}`)
    const [older, newer] = [new DatabaseSync(":memory:"), new DatabaseSync(":memory:")]
    try {
      const [before, after] = [evaluator(older, 1, table), evaluator(newer, 2, table)]
      for (const stored of rows.iterate(...key)) {
        const row = Object.values(stored)
        const problem = problemOf(table, before(row), after(row))
        if (problem === undefined) continue
        this.#last = { definition, key: table.key.map((column) => row[inputs.indexOf(column)] ?? null) }
        const subject = inputs[0] === "_rowid_" ? `the row with rowid ${row[0]}` : "a row"
        throw new Error(`${subject} in the table ${quote(name)} ${problem}`)
      }
    } finally {
      older.close()
      newer.close()
    }
  }
}
