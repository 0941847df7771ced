/**
 * Renames nodes, nonces, heartbeat rounds and times, so that equivalent states look the same.
 *
 * Nodes are numbered by their states instead of their ids, because their ids do not matter. If two nodes look equal at
 * first sight, their ids decide. Then the checker may visit two equivalent states, which takes time but misses nothing.
 */
import type { LogPosition, Membership } from "effect-raft/engine"
import type * as EngineCluster from "../../EngineCluster.ts"
import * as Digest from "./digest.ts"

type Cluster = EngineCluster.Cluster
type Node = EngineCluster.Node
type NodeId = LogPosition.NodeId

/** The new names in one state. */
export interface Symmetry {
  readonly cluster: Cluster
  /** In the order of their new names. */
  readonly nodes: ReadonlyArray<Node>
  /** Nodes that are not interchangeable. */
  readonly fixed: ReadonlySet<NodeId>
  readonly names: ReadonlyMap<NodeId, number>
  /** The nonces that a node still waits for. All other nonces are equivalent. */
  readonly rounds: ReadonlyMap<number, number>
  /** The last heartbeat round of the leader of each term. */
  readonly sequences: ReadonlyMap<LogPosition.Term, number>
  /** Origins, numbered in the order in which they appear, because they are random. */
  readonly origins: Map<number, number>
  /** The unit of time. */
  readonly unit: number
}

/** Hashes what is known of a node without any names. */
const look = ({ now, settings }: Cluster, node: Node, place: number): Digest.Digest => {
  const digest = Digest.make()
  const { disk, id, state, stored } = node
  Digest.put(digest, place)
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

/** Calls `note` for each node that this node refers to, and how it does so. */
const mention = ({ isUp, state }: Node, note: (id: NodeId, what: number) => void): void => {
  if (!isUp) return
  const { leader, role, votedFor } = state
  if (votedFor !== undefined) note(votedFor, 11)
  if (leader !== undefined) note(leader, 13)
  if (role._tag === "Leader") {
    for (const { id, match, next } of role.progress) note(id, 17 + match * 32 + next * 1024)
  } else if (role._tag !== "Follower") { for (const id of role.granted) note(id, 19) }
}

/** Orders nodes by their states. Ids matter only for nodes that look equal. */
const order = (
  cluster: Cluster,
  fixed: ReadonlySet<NodeId>,
  flights: ReadonlyArray<EngineCluster.Flight>
): ReadonlyArray<Node> => {
  const looks = new Map<NodeId, Digest.Digest>()
  let place = 1
  for (const [id, node] of cluster.nodes) looks.set(id, look(cluster, node, fixed.has(id) ? place++ : 0))
  const first = new Map([...looks].map(([id, { high }]) => [id, high]))
  const sums = new Map([...looks.keys()].map((id) => [id, 0]))
  const note = (id: NodeId, value: number) => void sums.set(id, ((sums.get(id) ?? 0) + value) | 0)
  for (const node of cluster.nodes.values()) {
    mention(node, (id, what) => note(id, Math.imul((first.get(node.id) ?? 0) ^ what, 0x9e3779b1)))
  }
  for (const { message: { _tag, from, term }, to } of flights) {
    const kind = Math.imul(_tag.length * 31 + _tag.charCodeAt(7), 0x85ebca6b) ^ term
    note(to, Math.imul((first.get(from) ?? 0) ^ kind, 0xc2b2ae35))
    note(from, Math.imul((first.get(to) ?? 0) + kind, 0x27d4eb2f))
  }
  const rank = (id: NodeId) => (first.get(id) ?? 0) + (sums.get(id) ?? 0) * 0x20_0000
  return [...cluster.nodes.values()]
    .map((node) => ({ node, rank: rank(node.id) }))
    .sort((left, right) => left.rank - right.rank)
    .map(({ node }) => node)
}

/** Names everything in a state. */
export const make = (
  cluster: Cluster,
  fixed: ReadonlySet<NodeId>,
  flights: ReadonlyArray<EngineCluster.Flight>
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
    unit: cluster.settings.heartbeatInterval
  }
}

export const nameOf = ({ names }: Symmetry, id: NodeId | undefined): number =>
  id === undefined ? 0 : names.get(id) ?? 31

/** Encodes a set of nodes as a number. */
export const setOf = (naming: Symmetry, ids: ReadonlyArray<NodeId>): number => {
  let set = 0
  for (const id of ids) set |= 1 << nameOf(naming, id)
  return set
}

/** The number of an origin. 0 and 1 mean that there is none. */
export const originOf = ({ origins }: Symmetry, origin: number | undefined): number => {
  if (origin === undefined || origin <= 1) return origin ?? 0
  const known = origins.get(origin) ?? origins.size + 2
  origins.set(origin, known)
  return known
}

/** 1 if it is the current disk of the node, and 2 if it is an earlier one. */
export const diskOf = ({ cluster: { nodes } }: Symmetry, id: NodeId, incarnation: number): number =>
  nodes.get(id)?.incarnation === incarnation ? 1 : 2

const idsOf = (members: ReadonlyArray<Membership.Member>): ReadonlyArray<NodeId> => members.map(({ id }) => id)

export const putMembership = (digest: Digest.Digest, naming: Symmetry, membership: Membership.Membership): void => {
  const { departing, members, origin, outgoing, promoting, replacement, voters } = membership
  if (origin !== undefined) Digest.put(digest, -originOf(naming, origin))
  Digest.put(digest, setOf(naming, voters))
  Digest.put(digest, setOf(naming, idsOf(members)))
  const isOn = (disk: number) => ({ id, incarnation }: Membership.Member) =>
    incarnation !== undefined && diskOf(naming, id, incarnation) === disk
  if (members.some(({ incarnation }) => incarnation !== undefined)) {
    Digest.put(digest, setOf(naming, idsOf(members.filter(isOn(1)))))
    Digest.put(digest, setOf(naming, idsOf(members.filter(isOn(2)))))
  }
  if (replacement !== undefined) {
    Digest.put(digest, setOf(naming, replacement.members))
    Digest.put(digest, setOf(naming, replacement.voters))
  }
  if (outgoing.length + departing.length + promoting.length === 0) return
  Digest.put(digest, setOf(naming, outgoing))
  Digest.put(digest, setOf(naming, promoting))
  Digest.put(digest, setOf(naming, idsOf(departing)))
}

/** The time since `at`, in units of time. Times from `most` on are equivalent. */
export const since = ({ cluster: { now }, unit }: Symmetry, at: number, most = 4): number =>
  at === Number.NEGATIVE_INFINITY ? most : Math.max(-8, Math.min(most, Math.ceil((now - at) / unit)))

/** How many heartbeat rounds ago a leader began this round. All rounds of former leaders are equivalent. */
export const roundsAgo = ({ sequences }: Symmetry, term: LogPosition.Term, sequence: number): number => {
  const newest = sequences.get(term)
  return newest === undefined ? 63 : newest - sequence
}
