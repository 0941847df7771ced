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
