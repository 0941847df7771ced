/** Runs a write so that it is atomic and gives the same result on every node. Format version 1 does not use it. */
import { errcodeOf } from "../database/errcode.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { mayBeLocal } from "../determinism/errorClassification.ts"
import type { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import type { Request } from "../protocol/statement.ts"
import { withClockGuard } from "./clockGuard.ts"
import { keepingCounters, readCounters, setCounters } from "./counters.ts"
import { type Internal, largeRowId, type TableFacts } from "./schemaCache.ts"
import { checksumOfRowIds, hasLargestRowId, randomRowIdDenial, watchRowIds } from "./sqliteRandomness.ts"

const savepoint = `${ownTable}_statement`
const [begin, end] = [`SAVEPOINT ${savepoint}`, `RELEASE ${savepoint}`]

/** Undoes the work so far inside `atomically`. */
export const undo = `ROLLBACK TO ${savepoint}`

/** `SQLITE_CONSTRAINT`, and `SQLITE_CONSTRAINT_DATATYPE` for a value that a `STRICT` table rejects. */
const [constraint, wrongType] = [19, 3091] as const

/**
 * Whether SQLite has applied the statement's conflict clause: `ABORT` undoes the statement, and `FAIL` keeps earlier
 * rows. After any other error, SQLite may keep some of the statement's changes, except in autocommit mode.
 */
const isResolved = (error: unknown): boolean =>
  (errcodeOf(error) & 0xff) === constraint && errcodeOf(error) !== wrongType

export interface Connection extends Internal {
  readonly isTransaction: () => boolean
  readonly setDefensive: (isOn: boolean) => void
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

/**
 * Runs a write inside `atomically`, and flushes the full-text indexes. Otherwise the next savepoint would flush them,
 * which overwrites `changes()` and `last_insert_rowid()`.
 */
export const flushing = <A>(connection: Connection, write: () => A): A => {
  const flush = () => keepingCounters(connection, () => [begin, end].forEach(connection.control))
  try {
    const result = write()
    flush()
    return result
  } catch (error) {
    if (connection.isTransaction() && isResolved(error)) flush()
    throw error
  }
}

/** A statement that changes rows. */
export interface RowWrite<A> {
  /** The tables that get inserts or updates. `rowIds` covers only the tables that get inserts. */
  readonly tables: ReadonlyArray<TableFacts>
  readonly rowIds: TableFacts["rowIds"]
  readonly functions: ReadonlySet<string>
  readonly request: Request
  /** Whether the statement may delete a row that it has inserted, or change that row's ID. */
  readonly mayRemoveRows: boolean
  /** Resets the time and the random numbers to the start of the statement. */
  readonly restart: () => TimeAndSeed
  readonly execute: () => A
}

type Attempt<A> = { readonly value: A } | { readonly error: unknown }

const attempt = <A>(connection: Connection, write: RowWrite<A>): Attempt<A> => {
  try {
    return { value: withClockGuard(connection, 2, write.tables, write.functions, write.restart(), write.execute) }
  } catch (error) {
    if (mayBeLocal(error) || !connection.isTransaction()) throw error
    return { error }
  }
}

const resultOf = <A>(run: Attempt<A>): A => {
  if ("error" in run) throw run.error
  return run.value
}

/** Whether `atomically` will roll back the attempt's rows. */
const isUndone = (run: Attempt<unknown>): boolean => "error" in run && !isResolved(run.error)

/**
 * Runs a write of format version 2 inside `atomically`. In the rare case that SQLite may have picked a row ID at
 * random, the write runs twice, and is rejected unless both runs agree. If no row ID was random, the second run must
 * leave the same outcome and counters as in older releases.
 */
export const guarded = <A>(connection: Connection, write: RowWrite<A>): A => {
  const { functions, rowIds } = write
  if (rowIds.length === 0) return resultOf(attempt(connection, write))
  const before = readCounters(connection)
  const findSuspects = watchRowIds(connection, write)
  const first = attempt(connection, write)
  const suspects = findSuspects()
  // After an error, look for a random row ID in `last_insert_rowid()`, because the row may have been rolled back.
  const { lastRowId } = "error" in first ? readCounters(connection) : before
  if (suspects.length === 0 && (lastRowId === before.lastRowId || lastRowId < largeRowId)) return resultOf(first)

  const observe = (run: Attempt<A>) => {
    const counters = readCounters(connection)
    const checksum = isUndone(run) ? "" : checksumOfRowIds(connection, suspects)
    return { ...counters, effect: `${checksum} ${"error" in run ? String(run.error) : counters.lastRowId}` }
  }
  const expected = observe(first)
  // If a table still contains the largest row ID, format version 2 rejects a write that calls `last_insert_rowid()` or
  // `changes()`. In that case, a write that calls neither is rerun without resetting these counters.
  const keepsLargest = !isUndone(first) && hasLargestRowId(connection, rowIds)
  const isDenied = keepsLargest && (functions.has("last_insert_rowid") || functions.has("changes"))
  if (isDenied || !keepsLargest) setCounters(connection, before)
  connection.control(undo)
  const second = attempt(connection, write)
  const actual = observe(second)
  if (actual.lastRowId !== expected.lastRowId) setCounters(connection, { ...actual, lastRowId: 0n })
  if (isDenied || actual.effect !== expected.effect) throw new Error(randomRowIdDenial)
  return resultOf(second)
}
