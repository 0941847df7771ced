/**
 * Finds the member that an operator means: by its ID, or by the name in `RAFT_PEERS` from which the ID was generated.
 */
import type { LogPosition } from "effect-raft/engine"
import { hostOf } from "effect-raft/shared/PeerList"
import * as Effect from "effect/Effect"
import { type Failure, nothingChanged } from "../terminal/failure.ts"
import { type Cluster, statusAt } from "./connect.ts"
import * as NodeError from "./nodeError.ts"
import * as PollNodes from "./pollNodes.ts"

type Nodes = ReadonlyArray<{ readonly id: LogPosition.NodeId }>

/** The IDs that a name stands for. An exact ID takes precedence, and an unknown name stands for itself. */
export const allOf = (name: string, nodes: Nodes): ReadonlyArray<LogPosition.NodeId> => {
  const ids = nodes.map(({ id }) => id)
  const generated = ids.filter((id) => hostOf(id) === name)
  return ids.includes(name) || generated.length === 0 ? [name] : generated
}

/** Fails if several members have the name, as while a new volume replaces a lost one. */
export const oneOf = (name: string, nodes: Nodes): Effect.Effect<LogPosition.NodeId, Failure> => {
  const [id = name, ...others] = allOf(name, nodes)
  return others.length === 0
    ? Effect.succeed(id)
    : Effect.fail(nothingChanged(`several members have the name ${name}. Use one of: ${[id, ...others].join(", ")}`))
}

/** Like `oneOf`, with the cluster's current members, apart from `except`. */
export const resolve = Effect.fnUntraced(function*(cluster: Cluster, name: string, except?: LogPosition.NodeId) {
  const { members } = yield* Effect.mapError(PollNodes.latestStatus(cluster), (error) => NodeError.toFailure(error))
  return yield* oneOf(name, members.filter(({ id }) => id !== except))
})

/** Like `oneOf`, for a node that is about to join. It may start later, and then the name is taken as its ID. */
export const resolveAt = (cluster: Cluster, name: string, address: string) =>
  Effect.matchEffect(statusAt(cluster, undefined, address), {
    onSuccess: (status) => oneOf(name, [status]),
    onFailure: () => Effect.succeed(name)
  })
