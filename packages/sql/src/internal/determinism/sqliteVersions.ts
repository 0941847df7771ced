/** Warns of writes whose outcome may depend on the version of SQLite, while members have several. */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { kindOf, remembering } from "../parsing/statementKind.ts"
import { piecesOf } from "../parsing/tokenizer.ts"
import type { Command } from "../protocol/statement.ts"
import { WarnOnce } from "./warnOnce.ts"

/**
 * Tells whether a write may depend on the order of rows that no `ORDER BY` gives. The same SQLite finds the same order
 * on all nodes. Another version may plan otherwise.
 */
const dependsOnOrder = remembering((sql) => {
  const words = new Set(piecesOf(sql))
  if (!words.has("select") || words.has("order")) return false
  // New rows get their numbers in the order in which they come.
  return ["insert", "replace", "create", "limit"].some((word) => words.has(word))
})

/** The version of this node. Members tell it each other in this attribute. */
export const version = process.versions.sqlite ?? "unknown"
export const attribute = "sql"

export const make = ({ peers }: Pick<Raft["Service"], "peers">) => {
  const named = new WarnOnce()
  const warn = (sql: string) =>
    Effect.flatMap(peers, (peers) => {
      const versions = new Set([version, ...peers.flatMap(({ attributes }) => attributes[attribute] ?? [])])
      if (versions.size < 2) return Effect.void
      const all = [...versions].sort().join(" and ")
      return Effect.logWarning(
        `members have SQLite ${all}, which may take other rows, or in another order. Add ORDER BY to: ${
          named.name(sql)
        }`
      )
    })
  /** Call it with each command that this node sends. */
  return ({ steps }: Command): Effect.Effect<void> => {
    const found = steps.find(({ sql }) => kindOf(sql) !== "read" && dependsOnOrder(sql) && named.isNew(sql))
    return found === undefined ? Effect.void : warn(found.sql)
  }
}
