/** Runs the queries of the content sample, which repeat every second. */
import type { DatabaseSync, StatementSync } from "node:sqlite"
import type { Row, Value } from "../../statements/protocol/statement.ts"

/** The maximum total length of the cached SQL. That suffices for about 100 tables of ten columns. */
const maxLength = 512 * 1024

export class SampleQueries {
  readonly #database: DatabaseSync
  readonly #prepared = new Map<string, StatementSync>()
  #length = 0

  constructor(database: DatabaseSync) {
    this.#database = database
  }

  clear(): void {
    this.#prepared.clear()
    this.#length = 0
  }

  /**
   * The first row is a record, from which a digest takes the column names. The others may be arrays, which Node builds
   * faster, and which have the same digest.
   */
  *iterate(sql: string, values: ReadonlyArray<Value>): Iterable<Row> {
    const statement = this.#prepared.get(sql) ?? this.#prepare(sql)
    statement.setReturnArrays(false)
    let isFirst = true
    for (const row of statement.iterate(...values)) {
      if (isFirst) {
        // A record merges columns of the same name and reorders numeric names. Such rows must remain records.
        const names = Object.keys(row)
        statement.setReturnArrays(statement.columns().every(({ name }, at) => name === names[at]))
      }
      isFirst = false
      yield row
    }
  }

  #prepare(sql: string): StatementSync {
    const statement = this.#database.prepare(sql)
    statement.setReadBigInts(true)
    if (this.#length + sql.length > maxLength) this.clear()
    this.#length += sql.length
    this.#prepared.set(sql, statement)
    return statement
  }
}
