/**
 * Accepts the pragmas that applications send to tune or maintain a connection. Nodes manage their own files, and these
 * pragmas change no result. The client replaces each pragma with a query that only imitates SQLite's response.
 */
import { isOn, type Pragma } from "../../statements/parsing/pragma.ts"

/** A query without rows. */
export const noOp = "SELECT 1 WHERE 0"

const silent = new Set(
  ("auto_vacuum cache_size cache_spill checkpoint_fullfsync fullfsync page_size synchronous temp_store trusted_schema")
    .split(" ")
)

const maintenance = new Set(["incremental_vacuum", "optimize", "shrink_memory"])

/** The column in which a pragma returns its numeric argument. */
const echoes = new Map([
  ["analysis_limit", "analysis_limit"],
  ["busy_timeout", "timeout"],
  ["journal_size_limit", "journal_size_limit"],
  ["mmap_size", "mmap_size"],
  ["soft_heap_limit", "soft_heap_limit"],
  ["threads", "threads"],
  ["wal_autocheckpoint", "wal_autocheckpoint"]
])

/** Settings that do change results. They are always off, so only turning them off is accepted. */
const alwaysOff = new Set(
  "case_sensitive_like ignore_check_constraints legacy_alter_table query_only recursive_triggers writable_schema".split(
    " "
  )
)

/** Returns the query that replaces a harmless pragma, or undefined for any other pragma. */
export const replacementOf = ({ argument, name }: Pragma): string | undefined => {
  if (maintenance.has(name)) return noOp
  if (name === "wal_checkpoint") return "SELECT 0 AS busy, 0 AS log, 0 AS checkpointed"
  if (argument === undefined) return undefined
  if (silent.has(name) || alwaysOff.has(name) && !isOn(argument)) return noOp
  if (name === "journal_mode") return "SELECT 'wal' AS journal_mode"
  if (name === "locking_mode") return "SELECT 'normal' AS locking_mode"
  const column = echoes.get(name)
  return column && `SELECT ${/^-?\d{1,15}$/.test(argument) ? argument : 0} AS ${column}`
}
