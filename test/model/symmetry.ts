/**
 * Symmetry reduction: renames nodes, nonces, heartbeat rounds and times, so that equivalent states are equal.
 *
 * Nodes are numbered by their state instead of their ID, and the ID only breaks ties. A tie can make the checker visit
 * two equivalent states, which costs time but misses nothing.
 */
import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import type { LogPosition, Membership } from "effect-raft/engine"
import * as Digest from "./digest.ts"

type Cluster = EngineCluster.Cluster
type Node = EngineCluster.Node
type NodeId = LogPosition.NodeId

/** The canonical renaming of one state. */
export interface Symmetry {
  readonly cluster: Cluster
  /** The nodes, in canonical order. */
  readonly nodes: ReadonlyArray<Node>
  /** Nodes that are not interchangeable. */
  readonly fixed: ReadonlySet<NodeId>
  readonly names: ReadonlyMap<NodeId, number>
  /** The nonces that a node still waits for. All other nonces are equivalent. */
  readonly rounds: ReadonlyMap<number, number>
  /** The last heartbeat round of the leader of each term. */
  readonly sequences: ReadonlyMap<LogPosition.Term, number>
  /** Cluster IDs, which are random, numbered in order of appearance. */
  readonly origins: Map<number, number>
  /** The unit of time. */
  readonly unit: number
  /**
   * Whether a leader can be reported down. If false, the hash ignores the leases that followers have granted.
   */
  readonly hasHints: boolean
}

/** Hashes the parts of a node's state that contain no node IDs. */
const anonymousHash = ({ now, settings }: Cluster, node: Node, fixedRank: number): Digest.Digest => {
  const digest = Digest.make()
  const { disk, id, state, stored } = node
  Digest.put(digest, fixedRank)
  Digest.put(digest, stored.entries.length)
  Digest.put(digest, stored.hardState.term)
  Digest.put(digest, stored.entries.at(-1)?.term ?? 0)
  Digest.put(digest, stored.hardState.votedFor === id ? 1 : 0)
  if (!node.isUp) return digest
  const { commit, durability, log, role, term, votedFor } = state
  for (const value of [term, commit, log.last, log.boundary.index, durability.durable, disk.waiting.length]) {
    Digest.put(digest, value)
  }
  Digest.put(digest, votedFor === id ? 2 : votedFor === undefined ? 1 : 0)
  Digest.put(digest, role._tag.length * 16 + state.forwarded.length)
  for (const at of [state.electionDeadline, state.heardLeaderAt + settings.electionTimeout]) {
    Digest.put(digest, Math.max(0, at - now) * 64)
  }
  return digest
}

/** Calls `visit` for each node that this node refers to, with a code for the kind of reference. */
const forEachReference = ({ isUp, state }: Node, visit: (id: NodeId, code: number) => void): void => {
  if (!isUp) return
  const { leader, role, votedFor } = state
  if (votedFor !== undefined) visit(votedFor, 11)
  if (leader !== undefined) visit(leader, 13)
  if (role._tag === "Leader") {
    for (const { id, match, next } of role.progress) visit(id, 17 + match * 32 + next * 1024)
  } else if (role._tag !== "Follower") { for (const id of role.granted) visit(id, 19) }
}

/** Orders nodes by state. IDs only break ties. */
const order = (
  cluster: Cluster,
  fixed: ReadonlySet<NodeId>,
  flights: ReadonlyArray<EngineCluster.Flight>
): ReadonlyArray<Node> => {
  const hashes = new Map<NodeId, Digest.Digest>()
  let fixedRank = 1
  for (const [id, node] of cluster.nodes) hashes.set(id, anonymousHash(cluster, node, fixed.has(id) ? fixedRank++ : 0))
  const first = new Map([...hashes].map(([id, { high }]) => [id, high]))
  const sums = new Map([...hashes.keys()].map((id) => [id, 0]))
  const visit = (id: NodeId, value: number) => void sums.set(id, ((sums.get(id) ?? 0) + value) | 0)
  for (const node of cluster.nodes.values()) {
    forEachReference(node, (id, code) => visit(id, Math.imul((first.get(node.id) ?? 0) ^ code, 0x9e3779b1)))
  }
  for (const { message: { _tag, from, term }, to } of flights) {
    const kind = Math.imul(_tag.length * 31 + _tag.charCodeAt(7), 0x85ebca6b) ^ term
    visit(to, Math.imul((first.get(from) ?? 0) ^ kind, 0xc2b2ae35))
    visit(from, Math.imul((first.get(to) ?? 0) + kind, 0x27d4eb2f))
  }
  const rank = (id: NodeId) => (first.get(id) ?? 0) + (sums.get(id) ?? 0) * 0x20_0000
  return [...cluster.nodes.values()]
    .map((node) => ({ node, rank: rank(node.id) }))
    .sort((left, right) => left.rank - right.rank)
    .map(({ node }) => node)
}

/** Computes the canonical renaming of a state. */
export const make = (
  cluster: Cluster,
  fixed: ReadonlySet<NodeId>,
  flights: ReadonlyArray<EngineCluster.Flight>,
  hasHints = false
): Symmetry => {
  const nodes = order(cluster, fixed, flights)
  const names = new Map<NodeId, number>()
  const rounds = new Map<number, number>()
  const sequences = new Map<LogPosition.Term, number>()
  for (const { id, isUp, state } of nodes) {
    names.set(id, names.size + 1)
    if (!isUp) continue
    if (state.role._tag === "PreCandidate") rounds.set(state.role.round, rounds.size + 1)
    if (state.role._tag === "Leader") sequences.set(state.term, state.role.sequence)
    for (const { round } of state.forwarded) rounds.set(round, rounds.size + 1)
  }
  return {
    cluster,
    nodes,
    fixed,
    names,
    rounds,
    sequences,
    origins: new Map(),
    unit: cluster.settings.heartbeatInterval,
    hasHints
  }
}

export const nameOf = ({ names }: Symmetry, id: NodeId | undefined): number =>
  id === undefined ? 0 : names.get(id) ?? 31

/** Encodes a set of nodes as a number. */
export const setOf = (symmetry: Symmetry, ids: ReadonlyArray<NodeId>): number => {
  let set = 0
  for (const id of ids) set |= 1 << nameOf(symmetry, id)
  return set
}

/** Returns the canonical number of a cluster ID. The values 0 and 1 mean that there is no cluster ID. */
export const originOf = ({ origins }: Symmetry, origin: number | undefined): number => {
  if (origin === undefined || origin <= 1) return origin ?? 0
  const known = origins.get(origin) ?? origins.size + 2
  origins.set(origin, known)
  return known
}

/** Returns 1 for the node's current disk, and 2 for an earlier disk. */
export const diskOf = ({ cluster: { nodes } }: Symmetry, id: NodeId, incarnation: number): number =>
  nodes.get(id)?.incarnation === incarnation ? 1 : 2

const idsOf = (members: ReadonlyArray<Membership.Member>): ReadonlyArray<NodeId> => members.map(({ id }) => id)

export const putMembership = (digest: Digest.Digest, symmetry: Symmetry, membership: Membership.Membership): void => {
  const { departing, members, origin, outgoing, promoting, replacement, voters } = membership
  if (origin !== undefined) Digest.put(digest, -originOf(symmetry, origin))
  Digest.put(digest, setOf(symmetry, voters))
  Digest.put(digest, setOf(symmetry, idsOf(members)))
  const isOn = (disk: number) => ({ id, incarnation }: Membership.Member) =>
    incarnation !== undefined && diskOf(symmetry, id, incarnation) === disk
  if (members.some(({ incarnation }) => incarnation !== undefined)) {
    Digest.put(digest, setOf(symmetry, idsOf(members.filter(isOn(1)))))
    Digest.put(digest, setOf(symmetry, idsOf(members.filter(isOn(2)))))
  }
  if (replacement !== undefined) {
    Digest.put(digest, setOf(symmetry, replacement.members))
    Digest.put(digest, setOf(symmetry, replacement.voters))
  }
  if (outgoing.length + departing.length + promoting.length === 0) return
  Digest.put(digest, setOf(symmetry, outgoing))
  Digest.put(digest, setOf(symmetry, promoting))
  Digest.put(digest, setOf(symmetry, idsOf(departing)))
}

/** Returns the time since `at` in time units, capped at `max`. */
export const since = ({ cluster: { now }, unit }: Symmetry, at: number, max = 4): number =>
  at === Number.NEGATIVE_INFINITY ? max : Math.max(-8, Math.min(max, Math.ceil((now - at) / unit)))

/** Returns the age of heartbeat round `sequence`, in rounds. Returns a constant if `term` no longer has a leader. */
export const roundsAgo = ({ sequences }: Symmetry, term: LogPosition.Term, sequence: number): number => {
  const newest = sequences.get(term)
  return newest === undefined ? 63 : newest - sequence
}
