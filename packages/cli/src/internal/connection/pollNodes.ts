/** Collects the status of every node in a cluster. */
import type { LogPosition, Membership } from "effect-raft/engine"
import type { RaftStatus } from "effect-raft/Raft"
import type { Unreachable } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Progress from "../terminal/progress.ts"
import type { Cluster } from "./connect.ts"
import * as FindLeader from "./findLeader.ts"

export interface PollNodes {
  readonly cluster: string
  /** The members that the leader reports. If no leader responded, the newest membership that any node reports. */
  readonly members: ReadonlyArray<Membership.Member>
  readonly leader: RaftStatus | undefined
  readonly responses: ReadonlyMap<LogPosition.NodeId, RaftStatus>
  /** The errors of unreachable nodes, by ID or address. */
  readonly unreachable: ReadonlyMap<string, Unreachable>
}

const newest = (statuses: ReadonlyArray<RaftStatus>): RaftStatus | undefined =>
  statuses.reduce<RaftStatus | undefined>(
    (first, each) => first === undefined || each.membershipIndex > first.membershipIndex ? each : first,
    undefined
  )

/** The leader's status. If no leader responded, the status of the node with the newest membership. */
export const sourceOf = ({ responses, leader }: Pick<PollNodes, "responses" | "leader">): RaftStatus | undefined =>
  leader ?? newest([...responses.values()])

/** The last entry that all state machines of a node have applied. Its own `applied` counts a part's queued commands. */
export const appliedBy = ({ applied, parts = [] }: RaftStatus): LogPosition.Index =>
  Math.min(applied, ...parts.map((part) => part.applied))

/** The leader reported by the node with the highest term. */
export const reportedLeader = ({ responses }: Pick<PollNodes, "responses">): LogPosition.NodeId | undefined =>
  [...responses.values()].sort((one, other) => other.term - one.term)[0]?.leader

/**
 * Polls every known node. If a response names other members, polls them too. Reuses the results of a failed leader
 * `search`, so that an unresponsive node causes only one timeout.
 */
export const make = Effect.fnUntraced(function*(cluster: Cluster, search?: FindLeader.NoLeader) {
  const responses = new Map(search?.responses?.map((status) => [status.id, status]))
  const unreachable = new Map(search?.unreachable.map((error) => [error.node, error]))
  // The search may have contacted a member by its address.
  for (const { address, id } of yield* cluster.operator.members) {
    const error = unreachable.get(address)
    if (error !== undefined) unreachable.set(id, error)
  }
  const pollNode = (name: string) =>
    Effect.map(Effect.result(cluster.operator.node(name).status), (result) => {
      if (Result.isSuccess(result)) responses.set(result.success.id, result.success)
      else unreachable.set(name, result.failure)
    })
  const polled = new Set(unreachable.keys())
  while (true) {
    const names = (yield* FindLeader.namesOf(cluster)).filter((name) => !polled.has(name) && !responses.has(name))
    if (names.length === 0) break
    for (const name of names) polled.add(name)
    yield* Effect.forEach(names, pollNode, { concurrency: "unbounded", discard: true })
  }
  const statuses = [...responses.values()]
  // A deposed leader may still report itself as leader, so the highest term wins.
  const leader = statuses.filter(({ role }) => role === "leader").sort((one, other) => other.term - one.term)[0]
  const members = sourceOf({ responses, leader })?.members ?? (yield* cluster.operator.members)
  return { cluster: cluster.name, members, leader, responses, unreachable } satisfies PollNodes
})

/**
 * Returns the status of a node that has the current membership, or fails if no node is reachable. The first response is
 * not enough, because it may come from a removed node with an outdated membership.
 */
export const latestStatus = Effect.fnUntraced(function*(cluster: Cluster) {
  const found = yield* Effect.result(FindLeader.find(cluster))
  if (Result.isSuccess(found)) return found.success.status
  const status = found.failure.anyResponded ? sourceOf(yield* make(cluster, found.failure)) : undefined
  return status ?? (yield* found.failure)
})

/** Like `make`, and reports progress while waiting. */
export const withProgress = (cluster: Cluster) =>
  Progress.during(make(cluster), Effect.succeed("waiting for responses"))
