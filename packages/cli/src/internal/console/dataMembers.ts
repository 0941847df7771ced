/** Finds the members that have data, for the commands that read a database or a service. */
import type * as SqlOperator from "@effect-raft/sql/SqlOperator"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as MemberNames from "../connection/memberNames.ts"
import * as NodeError from "../connection/nodeError.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as UnreachableHints from "../connection/unreachableHints.ts"
import { load } from "../load.ts"
import { nothingChanged } from "../terminal/failure.ts"

export const loadSqlOperator = load(() => import("@effect-raft/sql/SqlOperator"))

/**
 * Returns the IDs of all members except witnesses, starting with the fastest to respond. `only` restricts the result to
 * that member.
 */
export const find = Effect.fnUntraced(function*(cluster: Cluster, only?: string) {
  const status = yield* Effect.mapError(PollNodes.latestStatus(cluster), (error) => NodeError.toFailure(error))
  const wanted = only === undefined ? undefined : yield* MemberNames.oneOf(only, status.members)
  const all = status.members.filter(({ isWitness }) => isWitness !== true).map(({ id }) => id)
  const selected = all.filter((id) => wanted === undefined || id === wanted)
  const fastest = selected.length < 2
    ? undefined
    : yield* Effect.raceAll(selected.map((id) => Effect.as(cluster.operator.node(id).status, id))).pipe(
      Effect.orElseSucceed(() => status.id)
    )
  const [first, ...others] = selected.sort((one, other) => Number(other === fastest) - Number(one === fastest))
  if (first !== undefined) return [first, ...others] as const
  return yield* nothingChanged(
    only === undefined
      ? `${status.id} has not joined a cluster yet`
      : `${only} is not a member with data. Use one of: ${all.join(", ")}`
  )
})

/** Describes the failure of a request to one member. */
export const describe = (error: SqlOperator.Failure): string =>
  error._tag === "NotLeader" && error.unreachable !== undefined
    ? UnreachableHints.explain(error.unreachable)
    : error.message
