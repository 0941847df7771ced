/** Finds the members that have a database, for the commands that use `@effect-raft/sql/SqlOperator`. */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import type { Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { load } from "../sql/load.ts"
import { nothingChanged } from "../terminal/failure.ts"

export const loadSqlOperator = load(() => import("@effect-raft/sql/SqlOperator"))

/**
 * Returns the IDs of all members except witnesses, starting with the fastest to respond. `only` restricts the result to
 * that member.
 */
export const find = Effect.fnUntraced(function*(cluster: Cluster, only?: string) {
  const unreachable: Array<Unreachable> = []
  const statusOf = (name: string) =>
    Effect.tapError(cluster.operator.node(name).status, (error) => Effect.sync(() => unreachable.push(error)))
  const status = yield* Effect.mapError(
    Effect.raceAll((yield* FindLeader.namesOf(cluster)).map(statusOf)),
    () => nothingChanged(`no node is reachable.\n${UnreachableHints.list(unreachable)}`)
  )
  const all = status.members.filter(({ isWitness }) => isWitness !== true).map(({ id }) => id)
  const [first, ...others] = all.filter((id) => only === undefined || id === only)
    .sort((one, other) => Number(other === status.id) - Number(one === status.id))
  if (first !== undefined) return [first, ...others] as const
  return yield* nothingChanged(
    only === undefined
      ? `${status.id} has not joined a cluster yet`
      : `${only} is not a member with a database. Use one of: ${all.join(", ")}`
  )
})

/** Describes the failure of a request to one member. */
export const describe = (error: SqlOperator.Failure): string =>
  error._tag === "NotLeader" && error.unreachable !== undefined
    ? UnreachableHints.explain(error.unreachable)
    : error.message
