/** Reads and sets the values of `last_insert_rowid()` and `changes()`, which a rollback does not restore. */
import { ownTable } from "../determinism/authorizer.ts"
import type { Internal } from "./schemaCache.ts"

export interface Counters {
  readonly lastRowId: bigint
  readonly changes: number
}

export const readCounters = ({ rows }: Internal): Counters => {
  const [row] = rows("SELECT quote(last_insert_rowid()) AS id, changes() AS changes")
  return { lastRowId: BigInt(String(row?.["id"])), changes: Number(row?.["changes"]) }
}

/**
 * Sets the counters with a dummy write: it copies the internal table's only row from row ID 0 to row ID `lastRowId`,
 * `changes` times. Unless `lastRowId` is 0, the caller must roll back the copy.
 */
export const setCounters = ({ exec, rows }: Internal, { changes, lastRowId }: Counters): void => {
  const columns = rows(`PRAGMA main.table_info(${ownTable})`)
    .map(({ name, pk }) => pk === 1 ? lastRowId : `own."${name}"`)
  exec(`WITH RECURSIVE copies (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies WHERE n < ${changes})
    REPLACE INTO ${ownTable} SELECT ${columns.join(", ")} FROM ${ownTable} AS own, copies`)
  if (changes === 0) exec(`DELETE FROM ${ownTable} WHERE 0`)
}

/** Like `setCounters`, but leaves every row as it was. All full-text indexes must already be flushed. */
export const restoreCounters = (internal: Internal, { changes, lastRowId }: Counters): void => {
  const { rows } = internal
  const current = readCounters(internal)
  if (current.lastRowId === lastRowId && current.changes === changes) return
  if (current.lastRowId !== lastRowId) {
    if (lastRowId === 0n) rows(`REPLACE INTO ${ownTable} SELECT * FROM ${ownTable}`)
    else rows(`INSERT INTO ${ownTable} (id, version) VALUES (?, 0)`, lastRowId)
    rows(`DELETE FROM ${ownTable} WHERE id <> 0`)
  }
  // Set `changes()` with upserts that only update, so that `last_insert_rowid()` keeps its value.
  rows(
    `WITH RECURSIVE copies (id) AS (SELECT 0 UNION ALL SELECT 0 FROM copies LIMIT +?)
      INSERT INTO ${ownTable} (id, version) SELECT id, 0 FROM copies WHERE 1 ON CONFLICT DO UPDATE SET term = term`,
    changes
  )
}

/** Runs internal SQL and then restores the counters. Needs format version 4 and an open SQLite transaction. */
export const keepingCounters = <A>(internal: Internal, work: () => A): A => {
  const counters = readCounters(internal)
  const result = work()
  restoreCounters(internal, counters)
  return result
}
