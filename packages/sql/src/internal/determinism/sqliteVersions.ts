/** Warns about order-dependent writes while members run different SQLite versions. */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { DatabaseSync } from "node:sqlite"
import { kindOf, memoize } from "../parsing/statementKind.ts"
import { tokenize } from "../parsing/tokenizer.ts"
import type { Command } from "../protocol/statement.ts"
import { WarnOnce } from "./warnOnce.ts"

/**
 * Whether a write may depend on a row order that no `ORDER BY` specifies. That order is deterministic for one SQLite
 * version, but another version may choose a different query plan.
 */
const dependsOnOrder = memoize((sql) => {
  const words = new Set(tokenize(sql))
  if (!words.has("select") || words.has("order")) return false
  // Inserts count too, because row IDs are assigned in insertion order.
  return ["insert", "replace", "create", "limit"].some((word) => words.has(word))
})

/** If Node uses a shared SQLite library, `process.versions` has only the version that Node was compiled with. */
const loadedVersion = (): string => {
  const database = new DatabaseSync(":memory:")
  try {
    return String(database.prepare("SELECT sqlite_version() AS version").get()?.["version"])
  } finally {
    database.close()
  }
}

/** This node's SQLite version. Members exchange it as peer metadata under `attribute`. */
export const version = loadedVersion()
export const attribute = "sql"

export const make = ({ peers }: Pick<Raft["Service"], "peers">) => {
  const warned = new WarnOnce()
  const warn = (sql: string) =>
    Effect.flatMap(peers, (peers) => {
      const versions = new Set([version, ...peers.flatMap(({ attributes }) => attributes[attribute] ?? [])])
      if (versions.size < 2) return Effect.void
      const all = [...versions].sort().join(" and ")
      return Effect.logWarning(
        `members run SQLite ${all}, which may select or order rows differently. Add ORDER BY to: ${warned.record(sql)}`
      )
    })
  /** Call this for each command that the node proposes. */
  return ({ steps }: Command): Effect.Effect<void> => {
    const found = steps.find(({ sql }) => kindOf(sql) !== "read" && dependsOnOrder(sql) && warned.isNew(sql))
    return found === undefined ? Effect.void : warn(found.sql)
  }
}
