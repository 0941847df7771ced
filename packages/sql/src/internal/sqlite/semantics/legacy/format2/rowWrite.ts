/** How format version 2 writes rows and detects random row IDs. */
import * as Text from "effect-raft/shared/Text"
import type { Request } from "../../../../statements/protocol/statement.ts"
import type { StatementAccess } from "../../../compiled/statementAccess.ts"
import { mayBeLocal } from "../../../determinism/errorClassification.ts"
import type { TimeAndSeed } from "../../../determinism/timeAndSeed.ts"
import { type Connection, isResolved, undo } from "../../atomicWrite.ts"
import { withClockGuard } from "../../clockGuard.ts"
import { readCounters, setCounters } from "../../counters.ts"
import { type Internal, largeRowId, type RowIdQueries, type SchemaCache, type TableFacts } from "../../schemaCache.ts"
import { hasLargestRowId, randomRowIdDenial } from "../../sqliteRandomness.ts"

const nearLimitInText = /92233720\d{11}|0x7f{7}[\da-f]{8}/i

/** Whether the statement's SQL or parameters contain a number near the largest row ID. */
const mentionsLimit = ({ params, sql }: Request): boolean =>
  [sql, ...params].some((value) => !Text.isBytes(value) && nearLimitInText.test(String(value)))

const checksumOfRowIds = ({ rows }: Internal, tables: ReadonlyArray<RowIdQueries>): string =>
  JSON.stringify(tables.map(({ checksum }) => rows(checksum)))

/**
 * Call this before a write. After the write, the returned function lists the tables that may have got a random row ID.
 * A write can insert the largest row ID and remove it again, so the check also looks for large row IDs (`largeRowId`).
 * It lists a table that gets its first large row ID. A table that already had one is listed only if the table or the
 * request contains a number near 2^63. This heuristic misses computed row IDs, so format version 4 uses `rowIdGuard.ts`
 * instead.
 */
const watchRowIds = (
  internal: Internal,
  write: { readonly mayRemoveRows: boolean; readonly request: Request; readonly rowIds: ReadonlyArray<RowIdQueries> }
): () => ReadonlyArray<RowIdQueries> => {
  const { mayRemoveRows, request, rowIds } = write
  const findLarge = () => rowIds.filter(({ hasLarge }) => internal.rows(hasLarge).length > 0)
  const before = mayRemoveRows ? findLarge() : []
  const nearLimit = before.filter(({ hasNearLimit }) => internal.rows(hasNearLimit).length > 0)
  if (hasLargestRowId(internal, nearLimit)) return () => rowIds
  return () => {
    const after = findLarge()
    if (hasLargestRowId(internal, after)) return rowIds
    if (!mayRemoveRows) return []
    return after.filter((table) => !before.includes(table) || nearLimit.includes(table) || mentionsLimit(request))
  }
}

/** A statement that changes rows. */
interface RowWrite<A> {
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
 * leave the same outcome and counters as in 0.5.0.
 */
const guarded = <A>(connection: Connection, write: RowWrite<A>): A => {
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

export const writeRows = <A>(
  connection: Connection,
  schema: SchemaCache,
  { filled, functions, hasOtherWrites, inserted }: StatementAccess,
  write: Pick<RowWrite<A>, "execute" | "request" | "restart">
): A => {
  const tables = [...filled].map((name) => schema.table(name))
  const rowIds = tables.flatMap((table) => inserted.has(table.name) ? table.rowIds : [])
  const mayRemoveRows = hasOtherWrites || /replace/i.test(write.request.sql) || tables.some((table) => table.mayReplace)
  return guarded(connection, { ...write, tables, rowIds, functions, mayRemoveRows })
}
