/** What all nodes of a cluster say of themselves. */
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
  /** The members, as the leader has them, or else the node with the newest membership. */
  readonly members: ReadonlyArray<Membership.Member>
  readonly leader: RaftStatus | undefined
  readonly answers: ReadonlyMap<LogPosition.NodeId, RaftStatus>
  /** Why the others do not answer, by id or address. */
  readonly silent: ReadonlyMap<string, Unreachable>
}

const newest = (statuses: ReadonlyArray<RaftStatus>): RaftStatus | undefined =>
  statuses.reduce<RaftStatus | undefined>(
    (first, each) => first === undefined || each.membershipIndex > first.membershipIndex ? each : first,
    undefined
  )

/** The node that knows the members best. */
export const sourceOf = ({ answers, leader }: Pick<PollNodes, "answers" | "leader">): RaftStatus | undefined =>
  leader ?? newest([...answers.values()])

/** The leader of the newest term that a node names. */
export const namedLeader = ({ answers }: Pick<PollNodes, "answers">): LogPosition.NodeId | undefined =>
  [...answers.values()].sort((one, other) => other.term - one.term)[0]?.leader

/** Asks every node that is known, and every member that one of them names. */
export const make = Effect.fnUntraced(function*(cluster: Cluster) {
  const answers = new Map<LogPosition.NodeId, RaftStatus>()
  const silent = new Map<string, Unreachable>()
  const ask = (name: string) =>
    Effect.map(Effect.result(cluster.operator.node(name).status), (result) => {
      if (Result.isSuccess(result)) answers.set(result.success.id, result.success)
      else silent.set(name, result.failure)
    })
  const asked = new Set<string>()
  while (true) {
    const names = (yield* FindLeader.namesOf(cluster)).filter((name) => !asked.has(name) && !answers.has(name))
    if (names.length === 0) break
    for (const name of names) asked.add(name)
    yield* Effect.forEach(names, ask, { concurrency: "unbounded", discard: true })
  }
  const statuses = [...answers.values()]
  // A former leader may not know that it was deposed.
  const leader = statuses.filter(({ role }) => role === "leader").sort((one, other) => other.term - one.term)[0]
  const members = sourceOf({ answers, leader })?.members ?? (yield* cluster.operator.members)
  return { cluster: cluster.name, members, leader, answers, silent } satisfies PollNodes
})

/** The same for a command, which tells its user that it waits. */
export const ask = (cluster: Cluster) => Progress.during(make(cluster), Effect.succeed("waiting for answers"))
