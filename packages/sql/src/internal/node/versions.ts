/** Warns of writes whose outcome may depend on the version of SQLite, while members have several. */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { kindOf } from "../commands/kind.ts"
import { NamedTexts } from "../commands/NamedTexts.ts"
import { dependsOnOrder } from "../commands/rowOrder.ts"
import type { Command } from "../commands/Statement.ts"

/** The version of this node. Members tell it each other in this attribute. */
export const version = process.versions.sqlite ?? "unknown"
export const attribute = "sql"

export const make = ({ peers }: Pick<Raft["Service"], "peers">) => {
  const named = new NamedTexts()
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
