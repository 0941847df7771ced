/** How nodes start, crash and restart, and what happens to their disks meanwhile. */
import { Engine, type LogPosition, type Membership, type Next } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import { type Cluster, introduce } from "./cluster.ts"
import * as Disk from "./disk.ts"
import * as EngineNode from "./engineNode.ts"
import * as Handshakes from "./handshakes.ts"
import * as StateMachine from "./stateMachine.ts"
import { perform, store, take } from "./steps.ts"

type Node = EngineNode.Node

/** A seed that depends on the id alone, so that a script always runs in the same way. */
const seedOf = (id: LogPosition.NodeId): number =>
  [...id].reduce((sum, char) => Math.imul(sum, 31) + char.charCodeAt(0), 7)

/** Starts the engine on what is stored. */
const startEngine = (
  cluster: Cluster,
  node: Pick<Node, "id" | "incarnation">,
  seed: number,
  stored: Disk.Stored,
  founders?: Membership.Membership
): Next.Next => {
  const { introductions, now, settings } = cluster
  const { id, incarnation } = node
  const given = {
    ...(incarnation !== undefined && { incarnation }),
    ...(founders !== undefined && { bootstrap: founders }),
    ...(introductions !== undefined && Handshakes.draw(introductions, founders ?? stored.membership))
  }
  return Engine.start({ id, settings, seed, now, recovered: Disk.recover(stored), ...given })
}

/** Numbers a new disk, if disks have names. */
const nameDisk = (cluster: Cluster): number | undefined => {
  if (cluster.disks === undefined) return undefined
  cluster.disks++
  return cluster.disks
}

/** Adds a node. */
export const add = (cluster: Cluster, birth: EngineNode.Birth, seed = seedOf(birth.id)): Node => {
  const { commit, entries, id } = birth
  const stored = EngineNode.born(birth)
  const incarnation = nameDisk(cluster)
  const [started] = startEngine(cluster, { id, incarnation }, seed, stored)
  const known = { ...started, commit, handed: commit, applied: commit }
  const state = cluster.introductions === undefined ? known : Handshakes.begin(cluster.introductions, known)
  const disk = Disk.make(stored)
  const machine = StateMachine.make(entries.slice(0, commit))
  const calm = { isUp: true, isDiskSlow: false, isApplySlow: false, isSnapshotSlow: false, dialect: 0, held: [] }
  const made = { machine, contents: machine.contents, payloads: new Map(), covered: new Map() }
  const node: Node = { id, incarnation, state, entries, stored, disk, seed, ...calm, ...made }
  cluster.nodes.set(id, node)
  if (cluster.history.snapshots.founding === undefined && birth.membership.voters.length > 0) {
    cluster.history.snapshots.founding = birth.membership
  }
  ClusterInvariants.stored(cluster.history, node)
  ClusterInvariants.stepped(cluster.history, cluster.nodes, node, [])
  introduce(cluster, node)
  return node
}

/** Stops a node after the first `keeping` of its pending writes are durable. */
export const crash = (cluster: Cluster, node: Node, keeping: number): void => {
  node.isUp = false
  node.held = []
  store(cluster, node, Disk.crash(node.disk, keeping))
  ClusterInvariants.died(cluster.history, node.id)
}

/** Removes the entries from `from` on from the disk of a node that is down. The node can detect this. */
export const damage = (cluster: Cluster, node: Node, from: LogPosition.Index): void =>
  store(cluster, node, Disk.damage(node.disk, from))

/** Removes the entries from `from` on from the disk of a node that is down. The node cannot detect this. */
export const tear = (cluster: Cluster, node: Node, from: LogPosition.Index): void => {
  cluster.history.torn.set(node.id, Math.max(node.stored.entries.length, cluster.history.torn.get(node.id) ?? 0))
  store(cluster, node, Disk.tear(node.disk, from))
}

/** Restarts a node with what its disk has kept. Its open reads and the state of its state machine are lost. */
export const restart = (cluster: Cluster, node: Node, founders?: Membership.Membership): void => {
  // Nodes with the same random numbers would take answers to another node for their own. So the seeds are far apart.
  const seed = Math.imul(node.seed, 0x9e3779b1) + Math.ceil(cluster.now * 1000)
  const [state, outputs] = startEngine(cluster, node, seed, node.stored, founders)
  node.isUp = true
  node.entries = node.stored.entries
  node.payloads.clear()
  node.covered.clear()
  node.machine = StateMachine.make()
  node.contents = []
  node.state = cluster.introductions === undefined ? state : Handshakes.begin(cluster.introductions, state)
  ClusterInvariants.stepped(cluster.history, cluster.nodes, node, [])
  introduce(cluster, node)
  const inputs = perform(cluster, node, outputs)
  cluster.observe({ _tag: "Moved", node, before: state, inputs: [], outputs })
  if (inputs.length > 0) take(cluster, node, inputs)
}

/** Restarts a node with an empty disk, which counts as another disk. */
export const wipe = (cluster: Cluster, node: Node, founders?: Membership.Membership): void => {
  node.held = []
  node.incarnation = nameDisk(cluster)
  ClusterInvariants.wiped(cluster.history, node.id, node.incarnation)
  store(cluster, node, Disk.make(Disk.empty))
  restart(cluster, node, founders)
}
