/** The SQLite authorizer policy: denies nondeterministic and node-local operations, with a reason for each. */
import { constants } from "node:sqlite"
import { isAssignment, isOn } from "../../statements/parsing/pragma.ts"
import { keysDenialInVersion1 } from "../../statements/protocol/rejections.ts"

/**
 * The source of a statement.
 *
 * - `node`: this package, for its internal table and SQLite transaction control
 * - `log`: an application write or transaction. It runs on every node, so it must be deterministic
 * - `query`: an application read on one node
 * - `transactionRead`: a read in a transaction. Other nodes may skip it, so it must also be read-only
 */
export type Source = "node" | "log" | "query" | "transactionRead"

/** The internal table that stores the applied index. */
export const ownTable = "effect_raft"

/** An internal SQL function that stops date functions from reading the clock. See `sqlite/semantics/clockGuard.ts`. */
export const clockSwitch = `${ownTable}_clock`

/** An internal SQL function that reports a violation of the row ID rule. See `sqlite/semantics/rowIdGuard.ts`. */
export const rowIdObserver = `${ownTable}_row_id`

/** The name or prefix of the SQL function, temporary triggers and temporary tables of `sqlite/hashes/rowHash.ts`. */
export const rowHasher = `${ownTable}_hash`

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Pragmas that behave identically on all nodes. */
const deterministicPragmas = words(
  "application_id collation_list encoding foreign_key_check foreign_key_list index_info index_list index_xinfo " +
    "integrity_check quick_check table_info table_list table_xinfo user_version"
)

/** Pragmas whose result depends on the node. */
const localPragmas = words(
  "auto_vacuum busy_timeout cache_size compile_options data_version database_list freelist_count function_list " +
    "journal_mode journal_size_limit legacy_alter_table locking_mode mmap_size module_list page_count pragma_list " +
    "recursive_triggers schema_version synchronous temp_store wal_autocheckpoint"
)

const localFunctions = words(
  "fts5_source_id load_extension sqlite_compileoption_get sqlite_compileoption_used sqlite_source_id sqlite_version " +
    "total_changes"
)

export const localTables = words(`${ownTable} dbstat pragma_data_version sqlite_dbpage sqlite_stmt`)

const reading = new Set([constants.SQLITE_SELECT, constants.SQLITE_READ, constants.SQLITE_RECURSIVE])

const temporary = new Set([
  constants.SQLITE_CREATE_TEMP_INDEX,
  constants.SQLITE_CREATE_TEMP_TABLE,
  constants.SQLITE_CREATE_TEMP_TRIGGER,
  constants.SQLITE_CREATE_TEMP_VIEW
])

const pragma = (name: string, value: string | null, source: Source): string | undefined => {
  if (deterministicPragmas.has(name) || source === "query" && value === null && localPragmas.has(name)) return undefined
  // Allow reading the page size. No statement can set it, so it is the same on all nodes.
  if (name === "page_size" && value === null) return undefined
  if (name !== "foreign_keys") return `PRAGMA ${name} is a per-node setting, so it could differ between nodes`
  const isOff = value !== null && ["off", "0", "false", "no"].includes(value.toLowerCase())
  return isOff ? keysDenialInVersion1 : undefined
}

/** Returns the reason why a statement in the log may not call this function. */
export const functionDenial = (name: string): string | undefined => {
  if (name === "fts3_tokenizer") {
    return "fts3_tokenizer() is not allowed, because it accepts and returns memory addresses"
  }
  return localFunctions.has(name) ? `${name}() may return a different result on each node` : undefined
}

/** Returns the reason why a statement in the log may not read this table. */
export const tableDenial = (name: string): string | undefined =>
  localTables.has(name) ? `the table ${name} is different on each node` : undefined

const temporaryDenial = "temporary tables are not supported, because a transaction may continue on another node"

export const reservedDenial = `names that start with ${ownTable} are reserved for @effect-raft/sql`

export const readOnlyDenial = "cannot write in a read-only query"

/**
 * Whether the action may come from full-text search, which reads `data_version` to detect other writers. Applications
 * never see the result.
 */
export const isModuleProbe = (action: number, first: string | null): boolean =>
  action === constants.SQLITE_PRAGMA && first === "data_version"

/** The rules that `denialOf` extends. Format version 1 applies only these. */
export const baseDenial = (
  source: Source,
  action: number,
  first: string | null,
  second: string | null
): string | undefined => {
  if (source === "node") return undefined
  if (source === "transactionRead") {
    return baseDenial("log", action, first, second) ?? baseDenial("query", action, first, second)
  }
  const name = first?.toLowerCase() ?? ""
  if (action === constants.SQLITE_PRAGMA) return pragma(name, second, source)
  if (action === constants.SQLITE_FUNCTION) {
    return source === "query" && second !== "fts3_tokenizer" ? undefined : functionDenial(second ?? "")
  }
  if (reading.has(action)) return source === "log" ? tableDenial(name) : undefined
  if (action === constants.SQLITE_CREATE_VTABLE && localTables.has(second?.toLowerCase() ?? "")) {
    return `a ${second?.toLowerCase()} table is different on each node`
  }
  if (action === constants.SQLITE_TRANSACTION) return "use sql.withTransaction instead of BEGIN and COMMIT"
  if (action === constants.SQLITE_ATTACH || action === constants.SQLITE_DETACH) {
    return "a node has one database and cannot attach others"
  }
  if (temporary.has(action)) return temporaryDenial
  if (source === "query") return readOnlyDenial
  // Exempt ANALYZE from the reserved name check, because it visits the internal tables too.
  if (action === constants.SQLITE_ANALYZE) return undefined
  const isReserved = [first, second].some((each) => each?.toLowerCase().startsWith(ownTable) === true)
  return isReserved ? reservedDenial : undefined
}

/** An action that SQLite is compiling, with the arguments of `setAuthorizer`. */
export interface Action {
  readonly action: number
  readonly first: string | null
  readonly second: string | null
  readonly schema: string | null
  /** The innermost trigger or view that the action belongs to. */
  readonly trigger: string | null
}

/** Whether a trigger of `sqlite/hashes/rowHash.ts` is copying a written row. */
export const isRowCapture = ({ action, schema, trigger }: Action): boolean =>
  action === constants.SQLITE_INSERT && schema === "temp" && trigger?.startsWith(rowHasher) === true

/** Pragmas that last until the end of the transaction. See `sqlite/semantics/foreignKeys.ts`. */
const transactionPragmas = words("defer_foreign_keys foreign_keys")

const pragmaDenial = (source: Source, { action, first, schema, second }: Action): string | undefined => {
  const name = first?.toLowerCase() ?? ""
  // Allow `foreign_keys = ON` as a query. It changes nothing, and applications send it on every connection.
  if (source === "query" && name === "foreign_keys" && isOn(second ?? "")) return undefined
  const isSet = isAssignment({ name, argument: second ?? undefined })
  if (isSet && schema?.toLowerCase() === "temp") return temporaryDenial
  const denial = transactionPragmas.has(name) ? undefined : baseDenial(source, action, first, second)
  return denial ?? (isSet && source !== "log" ? readOnlyDenial : undefined)
}

/** Returns the reason to deny an action, or undefined to allow it. */
export const denialOf = (source: Source, compiled: Action): string | undefined => {
  const { action, first, schema, second, trigger } = compiled
  if (source === "node") return undefined
  if (action === constants.SQLITE_PRAGMA) return pragmaDenial(source, compiled)
  // Exempt REINDEX from the reserved name check, because a plain REINDEX includes the internal indexes.
  if (action === constants.SQLITE_REINDEX && source === "log") return undefined
  // Detect `CREATE TABLE temp.t` by its insert into the `temp` schema. SQLite reports it as an ordinary table.
  if (action === constants.SQLITE_INSERT && schema === "temp") return temporaryDenial
  if (action === constants.SQLITE_FUNCTION) {
    const isForeign = (second === clockSwitch || second === rowIdObserver) && trigger?.startsWith(second) !== true
    if (isForeign) return `${second}() is reserved for @effect-raft/sql`
    // Treat `optimize()` of FTS3 and FTS4 as a write, because it rewrites the index.
    if (second === "optimize" && source !== "log") return readOnlyDenial
  }
  return baseDenial(source, action, first, second)
}
