/**
 * Finds messages that can have no effect any more, so that the model checker need not deliver them.
 *
 * A reply is spent if its receiver has a later term on its disk, or no longer has the role in which it asked. It cannot
 * get that role again in the same term. Most replies end like this, and each that is kept doubles the number of states.
 * The checked engine may have a mistake, so a reply is kept if that engine would still react to it.
 */
import type { State } from "effect-raft/engine"
import type * as EngineCluster from "../../EngineCluster.ts"
import * as EngineNode from "../engineCluster/engineNode.ts"

type Flight = EngineCluster.Flight
type Node = EngineCluster.Node

/** The role in which a node accepts a reply. */
const asker: Readonly<Partial<Record<Flight["message"]["_tag"], State.Role["_tag"]>>> = {
  PreVoteReply: "PreCandidate",
  VoteReply: "Candidate",
  AppendReply: "Leader",
  SnapshotReply: "Leader"
}

/** Whether the receiver can never again be in the role and term in which it asked. */
const isPast = ({ isUp, state: { role }, stored: { hardState } }: Node, { message }: Flight): boolean => {
  const heardBy = asker[message._tag]
  if (heardBy === undefined || message.term > hardState.term) return false
  if (!isUp) return true
  if (message._tag === "PreVoteReply") return role._tag !== "PreCandidate" || role.round !== message.round
  return message.term < hardState.term || role._tag !== heardBy
}

/** Whether the engine ignores the message in the node's current state. */
const isIgnored = ({ now, reduce }: EngineCluster.Cluster, node: Node, flight: Flight): boolean => {
  if (!node.isUp) return true
  const current = node.state.now === now ? node.state : { ...node.state, now }
  const received = EngineNode.received({ ...node, payloads: new Map(), covered: new Map() }, flight, now, 0)
  const [after, outputs] = reduce(current, [received])
  return after === current && outputs.length === 0
}

/** Finds the spent messages on the network. `before` has those that were found earlier. */
export const find = (
  cluster: EngineCluster.Cluster,
  before: ReadonlyArray<Flight>
): ReadonlyArray<Flight> => {
  const { flights, nodes } = cluster
  let found: Array<Flight> | undefined
  for (const flight of flights) {
    if (before.includes(flight)) continue
    const node = nodes.get(flight.to)
    if (node === undefined || !isPast(node, flight) || !isIgnored(cluster, node, flight)) continue
    found ??= [...before]
    found.push(flight)
  }
  return found ?? before
}
