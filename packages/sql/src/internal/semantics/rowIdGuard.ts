/**
 * The row ID rule of format version 3: a write fails if it needs a new row ID in a table that contains the largest one,
 * because SQLite would pick that row ID at random.
 *
 * Temporary triggers report each insert, so the rule also covers a row that exists only during the write. The failure
 * rolls back the transaction, because the random value may have decided whether the write itself did so.
 */
import { largestRowId, quote } from "../database/catalog.ts"
import { rowIdObserver } from "../determinism/authorizer.ts"
import { isDeterministic } from "../determinism/errorClassification.ts"
import type { Value } from "../protocol/statement.ts"
import { type Connection, undo } from "./atomicWrite.ts"
import { readCounters, restoreCounters } from "./counters.ts"
import type { RowIdQueries } from "./schemaCache.ts"
import { hasLargestRowId, randomRowIdDenial } from "./sqliteRandomness.ts"
import type { RowIdRisk } from "./transientRowIds.ts"

/** In a BEFORE trigger, a row ID that SQLite has yet to generate. */
const unassigned = -1n

/** The most explicit row IDs to remember. An insert that a conflict clause ignores never completes. */
const maxExplicit = 1000

/** The inserts of one write into one table. */
class Inserts {
  /** The incomplete inserts: their explicit row IDs, and the number of those without one. */
  readonly #explicit = new Set<Value>()
  #unassigned = 0
  /** Whether the table has contained the largest row ID since the latest insert began. */
  #hadLargest = false
  /** The number of inserts that may have got a random row ID. */
  random = 0

  begin(id: Value, hasLargest: boolean): void {
    this.#hadLargest = hasLargest
    if (this.#explicit.size >= maxExplicit) this.#explicit.clear()
    if (id !== unassigned) return void this.#explicit.add(id)
    this.#unassigned++
    if (hasLargest) this.random++
  }

  complete(id: Value): void {
    if (this.#explicit.delete(id)) return
    if (this.#unassigned > 0) this.#unassigned--
    if (!this.#hadLargest) return
    // A row ID of -1 was explicit. Any other row ID may be random even if `begin` saw an explicit one, because SQLite
    // evaluates the key twice.
    this.random = id === unassigned && this.random > 0 ? this.random - 1 : Infinity
  }

  /** An application's BEFORE trigger can store the largest row ID between `begin` and the choice of a row ID. */
  storeLargest(hasTriggers: boolean): void {
    this.#hadLargest = true
    if (hasTriggers && this.#unassigned > 0) this.random = Infinity
  }
}

const events = ["BEFORE INSERT", "AFTER INSERT", "AFTER UPDATE"] as const

export class RowIdGuard {
  readonly #connection: Connection
  #watched: ReadonlyArray<Inserts> = []
  #hasTriggers = false

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** The SQL function `rowIdObserver`. SQLite fires temporary triggers before those of the application. */
  readonly observe = (table: Value, event: Value, id: Value, hasLargest: Value): null => {
    const inserts = this.#watched[Number(table)]
    if (event === "AFTER INSERT") inserts?.complete(id)
    if (event === "BEFORE INSERT") inserts?.begin(id, hasLargest === 1n)
    else if (id === largestRowId) inserts?.storeLargest(this.#hasTriggers)
    return null
  }

  /** Runs a write inside `atomically`, possibly twice. */
  run<A>({ mayHide, mayStore, rowIds }: RowIdRisk, hasTriggers: boolean, write: () => A): A {
    const connection = this.#connection
    this.#hasTriggers = hasTriggers
    if (mayHide || rowIds.some(({ hasNearLimit }) => connection.rows(hasNearLimit).length > 0)) {
      return this.#watch(rowIds, write)
    }
    if (!mayStore) return write()
    // Faster: try without triggers, because creating one makes SQLite recompile every statement.
    const before = readCounters(connection)
    try {
      const result = write()
      if (!hasLargestRowId(connection, rowIds)) return result
    } catch (error) {
      if (!isDeterministic(error) || !connection.isTransaction()) throw error
    }
    connection.control(undo)
    restoreCounters(connection, before)
    return this.#watch(rowIds, write)
  }

  #watch<A>(tables: ReadonlyArray<RowIdQueries>, write: () => A): A {
    const { exec, setDefensive } = this.#connection
    const triggers = tables.flatMap(({ column, hasLargest, table }, at) =>
      events.map((event) => `${event} ON main.${quote(table)}
        BEGIN SELECT ${rowIdObserver}(${at}, '${event}', new.${column}, EXISTS (${hasLargest})); END`)
    )
    this.#watched = tables.map(() => new Inserts())
    // Defensive mode forbids triggers on shadow tables. The write has already compiled in that mode.
    setDefensive(false)
    try {
      exec(triggers.map((trigger, at) => `CREATE TEMP TRIGGER ${rowIdObserver}_${at} ${trigger}`).join(";"))
      const result = write()
      if (!this.#isRandom) return result
    } catch (error) {
      if (!isDeterministic(error) || !this.#isRandom) throw error
    } finally {
      setDefensive(true)
      exec(triggers.map((_, at) => `DROP TRIGGER IF EXISTS temp.${rowIdObserver}_${at}`).join(";"))
    }
    if (this.#connection.isTransaction()) this.#connection.control("ROLLBACK")
    throw new Error(randomRowIdDenial)
  }

  get #isRandom(): boolean {
    return this.#watched.some(({ random }) => random > 0)
  }
}
