/**
 * The rules for retrying a transaction with SQLite's own foreign key enforcement off.
 *
 * `sqlite/semantics/foreignKeys.ts` only emulates `PRAGMA foreign_keys = OFF`. The emulation rejects some statements,
 * such as a write to a table whose parent key has no unique index yet. The retry can run them, but SQLite's own setting
 * then stays off for the whole transaction. While the application has the pragma on, the retry therefore rejects every
 * write that a foreign key could affect.
 */
import { hasSideEffects, plainInsertTarget } from "../../statements/parsing/plainInsert.ts"
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import type { Rejection } from "../../statements/protocol/statement.ts"
import { keyWithDefault } from "../errors/errors.ts"

/** Whether a statement may have failed only because the pragma is emulated. */
export const isEmulationLimit = ({ message }: Rejection): boolean =>
  message === keyWithDefault || message.endsWith("use Sql.withoutForeignKeys")

export const needsKeys = "this write needs foreign keys, but another statement of the transaction needs them off " +
  "throughout. Run the write in a separate transaction, or use Sql.withoutForeignKeys"

/** The keywords that precede the table name of a write. */
const verbs = /^(?:(?:insert|update)(?: or \w+)?(?: into)?|replace into|delete from|drop table(?: if exists)?) /

/** The table of a write, if its name is simple and unqualified. */
const targetOf = (sql: string): string | undefined => {
  const tokens = tokensOf(sql).slice(0, 6)
  const verb = verbs.exec(tokens.map(({ word }) => word).join(" "))?.[0]
  const [table, next] = verb === undefined ? [] : tokens.slice(verb.split(" ").length - 1)
  const isSimple = table !== undefined && /^[\w"`[\]]+$/.test(sql.slice(table.start, table.end))
  return isSimple && next?.word !== "." ? unquoted(table) : undefined
}

/** Builds a query that returns a row if a foreign key may affect this write. */
export const keysAffecting = (sql: string): string => {
  const table = targetOf(sql)
  if (table === undefined) return "SELECT 1"
  const isParent = `EXISTS (SELECT 1 FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS key
    WHERE child.type = 'table' AND lower(key."table") = '${table}')`
  const mayCascade = plainInsertTarget(sql) === undefined ? isParent : "0"
  return `SELECT 1 WHERE ${hasSideEffects(table, "sql LIKE '%REFERENCES%'")} OR ${mayCascade}`
}
