/** Runs a write so that it is atomic and gives the same result on every node. Format version 1 does not use it. */
import { errcodeOf } from "../../statements/errcode.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { keepingCounters } from "./counters.ts"
import type { Internal } from "./schemaCache.ts"

const savepoint = `${ownTable}_statement`
const begin = `SAVEPOINT ${savepoint}`
const end = `RELEASE ${savepoint}`

/** Undoes the work so far inside `atomically`. */
export const undo = `ROLLBACK TO ${savepoint}`

/** `SQLITE_CONSTRAINT`. */
const constraint = 19

/** `SQLITE_CONSTRAINT_DATATYPE`, for a value that a `STRICT` table rejects. */
const wrongType = 3091

/**
 * Whether SQLite has applied the statement's conflict clause: `ABORT` undoes the statement, and `FAIL` keeps earlier
 * rows. After any other error, SQLite may keep some of the statement's changes, except in autocommit mode.
 */
export const isResolved = (error: unknown): boolean =>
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
