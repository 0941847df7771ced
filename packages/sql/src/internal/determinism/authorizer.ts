/** What SQLite may do for a statement of a program, and the sentence for what it may not. */
import { constants } from "node:sqlite"

/**
 * Who sends the statement.
 *
 * - `node`: this package, for its own table and for the transactions of SQLite
 * - `log`: a program that writes, or a transaction. The statement runs on every node, and must do the same there
 * - `query`: a program that reads on one node
 * - `question`: a transaction that reads. Other nodes may leave the statement out, so it must change nothing
 */
export type Sender = "node" | "log" | "query" | "question"

/** The table with the place in the log. */
export const ownTable = "effect_raft"

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

/** Settings and questions to SQLite that are the same on all nodes. */
const sameEverywhere = words(
  "application_id collation_list encoding foreign_key_check foreign_key_list index_info index_list index_xinfo " +
    "integrity_check quick_check table_info table_list table_xinfo user_version"
)

/** Questions whose answer depends on the node. */
const ofNode = words(
  "compile_options data_version database_list freelist_count function_list journal_mode module_list page_count " +
    "pragma_list schema_version synchronous"
)

const functionsOfNode = words(
  "fts5_source_id load_extension sqlite_compileoption_get sqlite_compileoption_used sqlite_source_id sqlite_version " +
    "total_changes"
)

const tablesOfNode = words(`${ownTable} dbstat pragma_data_version sqlite_dbpage sqlite_stmt`)

const reading = new Set([constants.SQLITE_SELECT, constants.SQLITE_READ, constants.SQLITE_RECURSIVE])

const temporary = new Set([
  constants.SQLITE_CREATE_TEMP_INDEX,
  constants.SQLITE_CREATE_TEMP_TABLE,
  constants.SQLITE_CREATE_TEMP_TRIGGER,
  constants.SQLITE_CREATE_TEMP_VIEW
])

const pragma = (name: string, value: string | null, sender: Sender): string | undefined => {
  if (sameEverywhere.has(name) || sender === "query" && value === null && ofNode.has(name)) return undefined
  // Nobody can set it.
  if (name === "page_size" && value === null) return undefined
  if (name !== "foreign_keys") return `PRAGMA ${name} is a setting of one node, and all nodes must have the same`
  const isOff = value !== null && ["off", "0", "false", "no"].includes(value.toLowerCase())
  return isOff ? "foreign keys are always checked: see Sql.withoutForeignKeys" : undefined
}

export const changesNothing = "a query changes nothing"

/** Full-text search asks whether another connection has written. No program sees the answer. */
export const isAskedByModule = (action: number, first: string | null): boolean =>
  action === constants.SQLITE_PRAGMA && first === "data_version"

/** Returns why SQLite must not do this; undefined if it may. The arguments are those of `setAuthorizer`. */
export const obstacleOf = (
  sender: Sender,
  action: number,
  first: string | null,
  second: string | null
): string | undefined => {
  if (sender === "node") return undefined
  if (sender === "question") {
    return obstacleOf("log", action, first, second) ?? obstacleOf("query", action, first, second)
  }
  const name = first?.toLowerCase() ?? ""
  if (action === constants.SQLITE_PRAGMA) return pragma(name, second, sender)
  if (action === constants.SQLITE_FUNCTION) {
    if (second === "fts3_tokenizer") return "fts3_tokenizer() takes and gives addresses in the memory of a node"
    if (sender === "query" || !functionsOfNode.has(second ?? "")) return undefined
    return `${second}() may answer differently on each node`
  }
  if (reading.has(action)) {
    const isOfNode = sender === "log" && tablesOfNode.has(name)
    return isOfNode ? `the table ${name} is different on each node` : undefined
  }
  if (action === constants.SQLITE_CREATE_VTABLE && tablesOfNode.has(second?.toLowerCase() ?? "")) {
    return `a table of ${second?.toLowerCase()} is different on each node`
  }
  if (action === constants.SQLITE_TRANSACTION) return "use sql.withTransaction in the place of BEGIN and COMMIT"
  if (action === constants.SQLITE_ATTACH || action === constants.SQLITE_DETACH) {
    return "a node has one database, and cannot attach others"
  }
  if (temporary.has(action)) return "there are no temporary tables: a transaction may go on at another node"
  if (sender === "query") return changesNothing
  // It looks at all tables.
  if (action === constants.SQLITE_ANALYZE) return undefined
  const isOwn = [first, second].some((each) => each?.toLowerCase().startsWith(ownTable) === true)
  return isOwn ? `names that begin with ${ownTable} belong to @effect-raft/sql` : undefined
}
