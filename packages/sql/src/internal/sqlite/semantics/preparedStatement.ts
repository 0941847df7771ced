/** A compiled application statement: binds its parameters and reads its result. */
import type { StatementSync } from "node:sqlite"
import type { StatementKind } from "../../statements/parsing/statementKind.ts"
import { keysOf } from "../../statements/protocol/numberedKeys.ts"
import type { Request, ResultSet, Row, Value } from "../../statements/protocol/statement.ts"
import { maxResultBytes, memoryOf, recordOf, ResultTooLarge } from "../compiled/rowChunks.ts"
import type { StatementAccess } from "../compiled/statementAccess.ts"
import { runStatement } from "../runStatement.ts"
import type { RowIdRisk } from "./transientRowIds.ts"

/** Accepts both forms, because Node types every row as a record, even after `setReturnArrays`. */
export const valuesOf = (row: Row): ReadonlyArray<Value> => Array.isArray(row) ? row : Object.values(row)

function* withHeader(names: Row, rows: Iterable<Row>): Iterator<Row> {
  yield names
  yield* rows
}

/** A prepared statement. Discard it when the schema changes, because it caches the column names. */
export class PreparedStatement {
  readonly #statement: StatementSync
  readonly #names: ReadonlyArray<string>
  readonly kind: StatementKind
  readonly access: StatementAccess
  /** Describes how the statement could generate a random row ID. Computed on demand. */
  rowIdRisk: RowIdRisk | undefined

  constructor(statement: StatementSync, kind: StatementKind, access: StatementAccess) {
    this.#statement = statement
    this.#names = statement.columns().map(({ name }) => name)
    this.kind = kind
    this.access = access
  }

  get hasColumns(): boolean {
    return this.#names.length > 0
  }

  /** Whether the statement may change the schema or the query planner's statistics. */
  get changesPlans(): boolean {
    return this.kind === "schema" || this.access.writesStatistics
  }

  /** Runs the statement. If `isCapped`, it throws as soon as the result exceeds `maxResultBytes`. */
  execute(request: Request, isCapped: boolean): ResultSet {
    const { bigints, form, params } = request
    const statement = this.#statement
    if (this.hasColumns) {
      statement.setReadBigInts(bigints)
      const isIterated = isCapped || form === "numbered"
      statement.setReturnArrays(isIterated || form === "values")
      if (!isIterated) return { rows: statement.all(...params) }
      return { rows: this.#collect(request, isCapped ? maxResultBytes : Infinity) }
    }
    const { changes, lastInsertRowid } = runStatement(statement, ...params)
    if (form === "rows" || form === "values") return { rows: [] }
    // Report 0 changes unless the statement is DML. SQLite would report the previous statement's count.
    const typed = (value: number | bigint) => bigints ? value : Number(value)
    const written = { changes: this.kind === "change" ? typed(changes) : 0, lastInsertRowid: typed(lastInsertRowid) }
    return { rows: [], written }
  }

  iterate({ bigints, form, hasHeader, params }: Request): Iterator<Row> {
    this.#statement.setReadBigInts(bigints)
    this.#statement.setReturnArrays(form === "values")
    const rows = this.#statement.iterate(...params)
    return hasHeader === true ? withHeader(this.#names, rows) : rows
  }

  /** Reads rows as arrays, because Node's iterator builds a record at twice the cost. */
  #collect({ form, params }: Request, maxBytes: number): ReadonlyArray<Row> {
    const keys = keysOf(this.#names, form)
    const iterator: Iterator<Row> = this.#statement.iterate(...params)
    const rows: Array<Row> = []
    let bytes = 0
    try {
      for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
        const values = valuesOf(next.value)
        bytes += memoryOf(values)
        if (bytes > maxBytes) throw new ResultTooLarge()
        rows.push(form === "values" ? values : recordOf(keys, values))
      }
      return rows
    } catch (error) {
      // Resets the statement. Otherwise it stays active, and blocks savepoints.
      iterator.return?.()
      throw error
    }
  }
}
