/** The members' SQLite versions, and a warning about order-dependent writes while they differ. */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { version } from "../../sqlite/versions/runtime.ts"
import { kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import { tokenize } from "../../statements/parsing/tokenizer.ts"
import type { Command } from "../../statements/protocol/statement.ts"
import { otherMembers, votersIn } from "./memberSupport.ts"
import { WarnOnce } from "./warnOnce.ts"

/** `(VALUES (?, ?), (?, ?))` or `json_each(?)`, as tokens without spaces. */
const parameterList = /^(?:\(values[(?,)]+|json_each\(\?\))$/

/** Whether the only query reads a list of parameters from first to last, as `SqlQueue` does to store several jobs. */
const copiesParameters = (tokens: ReadonlyArray<string>): boolean =>
  tokens.indexOf("select") === tokens.lastIndexOf("select") && !tokens.includes("distinct") &&
  parameterList.test(tokens.slice(tokens.indexOf("from") + 1).join(""))

/**
 * Whether a write may depend on a row order that no `ORDER BY` specifies. That order is deterministic for one SQLite
 * version, but another version may choose a different query plan.
 */
const dependsOnOrder = memoize((sql) => {
  const tokens = [...tokenize(sql)]
  if (!tokens.includes("select") || tokens.includes("order") || copiesParameters(tokens)) return false
  // Inserts count too, because row IDs are assigned in insertion order.
  return ["insert", "replace", "create", "limit"].some((word) => tokens.includes(word))
})

/** The peer metadata in which members exchange their SQLite versions. */
export const attribute = "sql"

export type Node = Pick<Raft["Service"], "peers" | "status">

/** The SQLite version of each other member that applies commands; undefined if it has not connected yet. */
export const versionsOf = (raft: Node): Effect.Effect<ReadonlyArray<string | undefined>> =>
  Effect.map(otherMembers(raft), (others) => others.map(({ attributes }) => attributes?.[attribute]))

/** The interval at which `awaitVoterOf` checks the peers, in milliseconds. */
const pollInterval = 20

/** Waits until another voter has announced the version `sqlite`, or returns false once all have announced another. */
export const awaitVoterOf = Effect.fnUntraced(function*(raft: Node, sqlite: string) {
  for (;; yield* Effect.sleep(pollInterval)) {
    const voters = votersIn((yield* raft.status).members)
    const versions = (yield* otherMembers(raft)).filter(({ id }) => voters.includes(id))
      .map(({ attributes }) => attributes?.[attribute])
    if (versions.includes(sqlite)) return true
    if (!versions.includes(undefined)) return false
  }
})

/** Whether a member that applies commands has announced another version than `own`. */
export const isMixed = (raft: Node, own: string): Effect.Effect<boolean> => {
  const isOther = (each: string | undefined) => each !== undefined && each !== own
  // Optimization: check the membership only if a peer has another version.
  return Effect.flatMap(raft.peers, (peers) =>
    peers.some(({ attributes }) => isOther(attributes[attribute]))
      ? Effect.map(versionsOf(raft), (versions) => versions.some(isOther))
      : Effect.succeed(false))
}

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
