/** Below feature level 2, FTS5 tables with the `content` option are rejected. Result digests cover these messages. */
import { tokensOf } from "../../../../statements/parsing/scanner.ts"
import { kindOf } from "../../../../statements/parsing/statementKind.ts"
import { hasContentOption } from "../../../catalog.ts"

export const contentDenial =
  "an FTS5 table with the content option could diverge between nodes: create it without that option"

export const createsContentTable = (sql: string): boolean =>
  kindOf(sql) === "schema" && hasContentOption(sql) &&
  /^(?:create|alter) virtual$/.test(tokensOf(sql).slice(0, 2).map(({ word }) => word).join(" "))

/** Throws if a write changes one of `contentTables`, which only format version 1 could create. */
export const rejectWrite = (contentTables: ReadonlyArray<string>, written: ReadonlySet<string>): void => {
  const name = contentTables.find((each) => written.has(each))
  if (name === undefined) return
  throw new Error(`${name} could diverge between nodes: create this FTS5 table without the content option`)
}
