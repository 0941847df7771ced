/** The SQLite authorizer policy: denies nondeterministic and node-local operations, with a reason for each. */
import { constants } from "node:sqlite"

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

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Pragmas that behave identically on all nodes. */
const deterministicPragmas = words(
  "application_id collation_list encoding foreign_key_check foreign_key_list index_info index_list index_xinfo " +
    "integrity_check quick_check table_info table_list table_xinfo user_version"
)

/** Pragmas whose result depends on the node. */
const localPragmas = words(
  "compile_options data_version database_list freelist_count function_list journal_mode module_list page_count " +
    "pragma_list schema_version synchronous"
)

const localFunctions = words(
  "fts5_source_id load_extension sqlite_compileoption_get sqlite_compileoption_used sqlite_source_id sqlite_version " +
    "total_changes"
)

const localTables = words(`${ownTable} dbstat pragma_data_version sqlite_dbpage sqlite_stmt`)

const reading = new Set([constants.SQLITE_SELECT, constants.SQLITE_READ, constants.SQLITE_RECURSIVE])

const temporary = new Set([
  constants.SQLITE_CREATE_TEMP_INDEX,
  constants.SQLITE_CREATE_TEMP_TABLE,
  constants.SQLITE_CREATE_TEMP_TRIGGER,
  constants.SQLITE_CREATE_TEMP_VIEW
])

const pragma = (name: string, value: string | null, source: Source): string | undefined => {
  if (deterministicPragmas.has(name) || source === "query" && value === null && localPragmas.has(name)) return undefined
  // Reading is safe, because setting it is denied.
  if (name === "page_size" && value === null) return undefined
  if (name !== "foreign_keys") return `PRAGMA ${name} is a per-node setting, so it could differ between nodes`
  const isOff = value !== null && ["off", "0", "false", "no"].includes(value.toLowerCase())
  return isOff ? "foreign keys are always enforced: see Sql.withoutForeignKeys" : undefined
}

export const readOnlyDenial = "cannot write in a read-only query"

/** Full-text search checks `data_version` for writes by other connections. Applications never see the result. */
export const isModuleProbe = (action: number, first: string | null): boolean =>
  action === constants.SQLITE_PRAGMA && first === "data_version"

/** Returns the reason to deny an action, or undefined to allow it. The arguments are those of `setAuthorizer`. */
export const denialOf = (
  source: Source,
  action: number,
  first: string | null,
  second: string | null
): string | undefined => {
  if (source === "node") return undefined
  if (source === "transactionRead") {
    return denialOf("log", action, first, second) ?? denialOf("query", action, first, second)
  }
  const name = first?.toLowerCase() ?? ""
  if (action === constants.SQLITE_PRAGMA) return pragma(name, second, source)
  if (action === constants.SQLITE_FUNCTION) {
    if (second === "fts3_tokenizer") {
      return "fts3_tokenizer() is not allowed, because it accepts and returns memory addresses"
    }
    if (source === "query" || !localFunctions.has(second ?? "")) return undefined
    return `${second}() may return a different result on each node`
  }
  if (reading.has(action)) {
    const isLocal = source === "log" && localTables.has(name)
    return isLocal ? `the table ${name} is different on each node` : undefined
  }
  if (action === constants.SQLITE_CREATE_VTABLE && localTables.has(second?.toLowerCase() ?? "")) {
    return `a ${second?.toLowerCase()} table is different on each node`
  }
  if (action === constants.SQLITE_TRANSACTION) return "use sql.withTransaction instead of BEGIN and COMMIT"
  if (action === constants.SQLITE_ATTACH || action === constants.SQLITE_DETACH) {
    return "a node has one database and cannot attach others"
  }
  if (temporary.has(action)) {
    return "temporary tables are not supported, because a transaction may continue on another node"
  }
  if (source === "query") return readOnlyDenial
  // ANALYZE reads every table, including the internal one.
  if (action === constants.SQLITE_ANALYZE) return undefined
  const isReserved = [first, second].some((each) => each?.toLowerCase().startsWith(ownTable) === true)
  return isReserved ? `names that start with ${ownTable} are reserved for @effect-raft/sql` : undefined
}
