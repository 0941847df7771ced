/** Finds the node that leads, whichever nodes were named. */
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

/** No node leads, or the leader does not answer. */
export class NoLeader extends Data.TaggedError("NoLeader")<{
  readonly silent: ReadonlyArray<Unreachable>
  /** Whether at least one node has answered. */
  readonly isAnswered: boolean
  /** Why the node that others name as the leader does not answer. */
  readonly leader: Unreachable | undefined
}> {
  override get message() {
    if (this.leader !== undefined) {
      return `${this.leader.node} leads, and does not answer: ${UnreachableHints.explain(this.leader)}`
    }
    return this.isAnswered ? "the cluster has no leader" : "no node answers"
  }
}

/** Every node that can be asked: the known members, and the nodes that were named. */
export const namesOf = ({ named, operator }: Cluster): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(operator.members, (members) => {
    const isKnown = (name: string) => members.some(({ address, id }) => id === name || address === name)
    return [...members.map(({ id }) => id), ...named.filter((name) => !isKnown(name))]
  })

/** The leader, as soon as a node has named it and it has confirmed that. */
export const find = Effect.fnUntraced(function*(cluster: Cluster) {
  const silent: Array<Unreachable> = []
  let isAnswered = false
  let absent: Unreachable | undefined
  const ask = (name: string) =>
    cluster.operator.node(name).status.pipe(
      Effect.tap(() => Effect.sync(() => void (isAnswered = true))),
      Effect.tapError((error) => Effect.sync(() => void silent.push(error)))
    )
  const leads = ({ role }: RaftStatus) => role === "leader"
  const follow = (status: RaftStatus) =>
    leads(status) || status.leader === undefined
      ? Effect.succeed(status)
      : Effect.tapError(ask(status.leader), (error) => Effect.sync(() => void (absent = error)))
  const names = yield* namesOf(cluster)
  const search = names.map((name) => ask(name).pipe(Effect.flatMap(follow), Effect.filterOrFail(leads)))
  const status = yield* Effect.mapError(
    Effect.raceAll(search),
    () => new NoLeader({ silent, isAnswered, leader: absent })
  )
  return { id: status.id, node: cluster.operator.node(status.id), status } satisfies FindLeader
})
