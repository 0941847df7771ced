/** Leader discovery, starting from any seed node. */
import type { LogPosition } from "effect-raft/engine"
import type { RemoteNode } from "effect-raft/Operator"
import type { RaftStatus } from "effect-raft/Raft"
import type { Unreachable } from "effect-raft/RaftError"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Cluster } from "./connect.ts"
import * as UnreachableHints from "./unreachableHints.ts"

export interface FindLeader {
  readonly id: LogPosition.NodeId
  readonly node: RemoteNode
  readonly status: RaftStatus
}

/** There is no leader, or the leader is unreachable. */
export class NoLeader extends Data.TaggedError("NoLeader")<{
  readonly unreachable: ReadonlyArray<Unreachable>
  /** Whether at least one node responded. */
  readonly anyResponded: boolean
  /** The statuses that the search received. */
  readonly responses?: ReadonlyArray<RaftStatus>
  /** The error from contacting the leader. It is set only if another node named a leader. */
  readonly leader: Unreachable | undefined
}> {
  override get message() {
    if (this.leader !== undefined) {
      return `leader ${this.leader.node} is unreachable: ${UnreachableHints.explain(this.leader)}`
    }
    return this.anyResponded ? "the cluster has no leader" : "no node is reachable"
  }
}

/** All nodes that can be contacted: the known members and the seed nodes. */
export const namesOf = ({ seeds, operator }: Cluster): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(operator.members, (members) => {
    const isKnown = (name: string) => members.some(({ address, id }) => id === name || address === name)
    return [...members.map(({ id }) => id), ...seeds.filter((name) => !isKnown(name))]
  })

/** Queries all nodes, follows their leader hints, and returns the first node that reports itself as the leader. */
export const find = Effect.fnUntraced(function*(cluster: Cluster) {
  const unreachable: Array<Unreachable> = []
  const responses: Array<RaftStatus> = []
  let leaderError: Unreachable | undefined
  const statusOf = (name: string) =>
    cluster.operator.node(name).status.pipe(
      Effect.tap((status) => Effect.sync(() => void responses.push(status))),
      Effect.tapError((error) => Effect.sync(() => void unreachable.push(error)))
    )
  const isLeader = ({ role }: RaftStatus) => role === "leader"
  const follow = (status: RaftStatus) =>
    isLeader(status) || status.leader === undefined
      ? Effect.succeed(status)
      : Effect.tapError(statusOf(status.leader), (error) => Effect.sync(() => void (leaderError = error)))
  const names = yield* namesOf(cluster)
  const search = names.map((name) => statusOf(name).pipe(Effect.flatMap(follow), Effect.filterOrFail(isLeader)))
  const status = yield* Effect.mapError(
    Effect.raceAll(search),
    () => new NoLeader({ unreachable, responses, anyResponded: responses.length > 0, leader: leaderError })
  )
  return { id: status.id, node: cluster.operator.node(status.id), status } satisfies FindLeader
})
