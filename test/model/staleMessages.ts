/**
 * Finds stale messages, which can no longer have an effect, so that the model checker need not deliver them.
 *
 * A reply becomes stale when its receiver stores a later term or changes role. For example, a vote is stale once the
 * candidate has become leader, because the node cannot be a candidate again in that term. Most replies become stale,
 * and each retained reply doubles the number of states. If the engine reacts to a stale reply, the checker still
 * delivers that reply, because the reaction may be a bug.
 */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import type { State } from "effect-raft/engine"
import * as EngineNode from "../../packages/testing/src/internal/engineCluster/engineNode.ts"

type Flight = EngineCluster.Flight
type Node = EngineCluster.Node

/** The role in which a node accepts a reply. */
const acceptingRole: Readonly<Partial<Record<Flight["message"]["_tag"], State.Role["_tag"]>>> = {
  PreVoteReply: "PreCandidate",
  VoteReply: "Candidate",
  AppendReply: "Leader",
  SnapshotReply: "Leader"
}

/** Whether the receiver can never return to the role and term in which it sent the request. */
const isStale = ({ isUp, state: { role }, stored: { hardState } }: Node, { message }: Flight): boolean => {
  const expectedRole = acceptingRole[message._tag]
  if (expectedRole === undefined || message.term > hardState.term) return false
  if (!isUp) return true
  if (message._tag === "PreVoteReply") return role._tag !== "PreCandidate" || role.round !== message.round
  return message.term < hardState.term || role._tag !== expectedRole
}

/** Whether the engine ignores the message in the node's current state. */
const isIgnored = ({ now, reduce }: EngineCluster.Cluster, node: Node, flight: Flight): boolean => {
  if (!node.isUp) return true
  const current = node.state.now === now ? node.state : { ...node.state, now }
  const received = EngineNode.received({ ...node, payloads: new Map(), covered: new Map() }, flight, now, 0)
  const [after, outputs] = reduce(current, [received])
  return after === current && outputs.length === 0
}

/** Finds the stale messages in flight. `before` lists the messages already known to be stale. */
export const find = (
  cluster: EngineCluster.Cluster,
  before: ReadonlyArray<Flight>
): ReadonlyArray<Flight> => {
  const { flights, nodes } = cluster
  let found: Array<Flight> | undefined
  for (const flight of flights) {
    if (before.includes(flight)) continue
    const node = nodes.get(flight.to)
    if (node === undefined || !isStale(node, flight) || !isIgnored(cluster, node, flight)) continue
    found ??= [...before]
    found.push(flight)
  }
  return found ?? before
}
