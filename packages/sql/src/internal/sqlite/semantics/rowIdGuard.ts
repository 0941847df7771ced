/**
 * The row ID rule of format version 4: a write fails if it needs a new row ID in a table that contains the largest
 * possible row ID, because SQLite would pick the new ID at random.
 *
 * Temporary triggers check each insert, so the rule also covers a row that exists only during the write. They call
 * JavaScript only to report a violation, because Node retains memory for each call until the write ends.
 *
 * A violation rolls back the transaction. That also discards whatever a virtual table has buffered.
 */
import * as Text from "effect-raft/shared/Text"
import { quote } from "../../statements/parsing/scanner.ts"
import type { Value } from "../../statements/protocol/statement.ts"
import { largestRowId } from "../catalog.ts"
import { rowIdObserver } from "../determinism/authorizer.ts"
import { isDeterministic } from "../determinism/errorClassification.ts"
import { type Connection, undo } from "./atomicWrite.ts"
import { readCounters, restoreCounters } from "./counters.ts"
import type { RowIdQueries } from "./schemaCache.ts"
import { hasLargestRowId, randomRowIdDenial } from "./sqliteRandomness.ts"
import type { RowIdRisk } from "./transientRowIds.ts"

/** A BEFORE trigger sees this value if the insert has no row ID. The guard therefore also rejects an explicit -1. */
const unassigned = -1

const volatileAdvice = ", in a statement without random(), randomblob() or a BEFORE trigger that writes"

/** The event and condition of each trigger. SQLite fires temporary triggers before those of the application. */
const violationsOf = ({ column, hasLargest, table }: RowIdQueries, isVolatile: boolean): ReadonlyArray<string> => {
  const on = `ON main.${quote(table)} WHEN`
  if (!isVolatile) return [`BEFORE INSERT ${on} new.${column} = ${unassigned} AND EXISTS (${hasLargest})`]
  return [
    `BEFORE INSERT ${on} EXISTS (${hasLargest})`,
    `AFTER INSERT ${on} new.${column} = ${largestRowId}`,
    `AFTER UPDATE ${on} new.${column} = ${largestRowId}`
  ]
}

/** Whether SQLite could convert a parameter to a row ID near the largest one. */
const isNearLimit = (value: Value): boolean =>
  !Text.isBytes(value) && Math.abs(Number.parseFloat(String(value)) - 2 ** 63) < 2 ** 40

export class RowIdGuard {
  readonly #connection: Connection
  #violations = 0

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /**
   * The SQL function `rowIdObserver`, which counts violations. Raising an error is not enough, because a virtual table
   * may replace or ignore it.
   */
  readonly observe = (): null => {
    this.#violations++
    return null
  }

  /** Runs a write inside `atomically`, possibly twice. */
  run<A>(risk: RowIdRisk, params: ReadonlyArray<Value>, write: () => A): A {
    const connection = this.#connection
    const { hasPlainKeys, mayHide, mayStore, rowIds } = risk
    if (rowIds.some(({ hasNearLimit }) => connection.rows(hasNearLimit).length > 0)) return this.#watch(risk, write)
    if (!mayStore || hasPlainKeys && !params.some(isNearLimit)) return write()
    if (mayHide) return this.#watch(risk, write)
    // Optimization: try without triggers, because creating one makes SQLite recompile every statement.
    const before = readCounters(connection)
    try {
      const result = write()
      if (!hasLargestRowId(connection, rowIds)) return result
    } catch (error) {
      if (!isDeterministic(error) || !connection.isTransaction()) throw error
    }
    connection.control(undo)
    restoreCounters(connection, before)
    return this.#watch(risk, write)
  }

  #watch<A>({ isVolatile, rowIds }: RowIdRisk, write: () => A): A {
    const { exec, setDefensive } = this.#connection
    const triggers = rowIds.flatMap((table) => violationsOf(table, isVolatile))
      .map((violation) => `${violation} BEGIN SELECT ${rowIdObserver}(); SELECT RAISE(ABORT, 'row id'); END`)
    const before = this.#violations
    // Leave defensive mode, which forbids triggers on shadow tables. The write has already passed that mode's checks.
    setDefensive(false)
    try {
      exec(triggers.map((trigger, at) => `CREATE TEMP TRIGGER ${rowIdObserver}_${at} ${trigger}`).join(";"))
      const result = write()
      if (this.#violations === before) return result
    } catch (error) {
      if (!isDeterministic(error) || this.#violations === before) throw error
    } finally {
      setDefensive(true)
      exec(triggers.map((_, at) => `DROP TRIGGER IF EXISTS temp.${rowIdObserver}_${at}`).join(";"))
    }
    if (this.#connection.isTransaction()) this.#connection.control("ROLLBACK")
    throw new Error(randomRowIdDenial + (isVolatile ? volatileAdvice : " other than -1"))
  }
}
