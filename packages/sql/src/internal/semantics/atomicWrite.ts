/** Runs a write so that it is atomic and gives the same result on every node. This is part of format version 2. */
import { errcodeOf } from "../database/errcode.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { mayBeLocal } from "../determinism/errorClassification.ts"
import type { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { withClockGuard } from "./clockGuard.ts"
import type { Internal, TableFacts } from "./schemaCache.ts"
import { checksumOfRowIds, hasLargestRowId, randomRowIdDenial } from "./sqliteRandomness.ts"

const savepoint = `${ownTable}_statement`
const [begin, undo, end] = [`SAVEPOINT ${savepoint}`, `ROLLBACK TO ${savepoint}`, `RELEASE ${savepoint}`]

/** `SQLITE_CONSTRAINT`, and `SQLITE_CONSTRAINT_DATATYPE` for a value that a `STRICT` table rejects. */
const [constraint, wrongType] = [19, 3091] as const

/**
 * Whether SQLite has applied the statement's conflict clause: `ABORT` undoes the statement, and `FAIL` keeps earlier
 * rows. After any other error, SQLite may keep a part of the statement, unless it is in autocommit mode.
 */
const isResolved = (error: unknown): boolean =>
  (errcodeOf(error) & 0xff) === constraint && errcodeOf(error) !== wrongType

/** Sets `last_insert_rowid()` to 0 and changes no data. */
const resetLastRowId = `REPLACE INTO ${ownTable} SELECT * FROM ${ownTable}`

export interface Connection extends Internal {
  readonly isTransaction: () => boolean
  readonly control: (sql: string) => void
}

/** Runs `work` in a savepoint. If it throws, nothing is kept except what the conflict clause `FAIL` keeps. */
export const atomically = <A>({ control, isTransaction }: Connection, work: () => A): A => {
  control(begin)
  try {
    return work()
  } catch (error) {
    if (isTransaction() && !isResolved(error)) control(undo)
    throw error
  } finally {
    if (isTransaction()) control(end)
  }
}

/** A statement that changes rows. */
export interface RowWrite<A> {
  /** The tables that get inserts or updates. `rowIds` covers only the tables that get inserts. */
  readonly tables: ReadonlyArray<TableFacts>
  readonly rowIds: TableFacts["rowIds"]
  readonly functions: ReadonlySet<string>
  /** Resets the time and the random numbers to the start of the statement. */
  readonly restart: () => TimeAndSeed
  readonly execute: () => A
}

/**
 * Runs a write inside `atomically`. In the rare case that it inserts into a table with the largest row ID, it runs
 * twice, and is rejected unless both runs produce the same row IDs.
 */
export const guarded = <A>(connection: Connection, write: RowWrite<A>): A => {
  /** Returns a function that returns the write's result or throws its error. */
  const attempt = (): () => A => {
    try {
      const value = withClockGuard(connection, write.tables, write.functions, write.restart(), write.execute)
      return () => value
    } catch (error) {
      if (mayBeLocal(error) || !connection.isTransaction()) throw error
      return () => {
        throw error
      }
    }
  }
  const reject = (): never => {
    connection.control(resetLastRowId)
    throw new Error(randomRowIdDenial)
  }
  // A `REPLACE` or a trigger can delete the largest row ID after SQLite has picked a random one.
  const hadLargest = hasLargestRowId(connection, write.rowIds)
  const first = attempt()
  if (!hadLargest && !hasLargestRowId(connection, write.rowIds)) return first()
  // A rollback does not restore what these functions return.
  if (write.functions.has("last_insert_rowid") || write.functions.has("changes")) return reject()
  const checksum = checksumOfRowIds(connection, write.rowIds)
  connection.control(undo)
  const second = attempt()
  return checksumOfRowIds(connection, write.rowIds) === checksum ? second() : reject()
}
