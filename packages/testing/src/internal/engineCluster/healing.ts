/**
 * Repairs a simulated cluster and checks that it recovers.
 *
 * After the repair every node is up, disks are fast, messages arrive, and timers fire in time. Then one node must
 * become leader, all logs must become equal, and every request must get an answer. Nodes that have lost their disk are
 * left out, because they can return only under another id.
 */
import { Engine, Log, Membership } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Requests from "./requests.ts"

type Nodes = ReadonlyArray<EngineCluster.Node>

/** An operator gives the first list of founders to a node that has another one and founded nothing. */
const correctFounders = (cluster: EngineCluster.Cluster, node: EngineCluster.Node): void => {
  const { founding } = cluster.history.snapshots
  const { identity, log } = node.state
  if (founding === undefined || log.last > 0 || identity === undefined || identity.drawn === 0) return
  const known = Log.membership(log)
  if (known.members.length === 0 || Membership.isSameSet(known.voters, founding.voters)) return
  EngineCluster.crash(cluster, node, node.disk.waiting.length)
  EngineCluster.restart(cluster, node, founding)
}

/** Repairs everything that has failed. */
const repair = (cluster: EngineCluster.Cluster, nodes: Nodes): void => {
  cluster.cut.clear()
  cluster.blocked.clear()
  for (const node of nodes) {
    if (!node.isUp) EngineCluster.restart(cluster, node)
    correctFounders(cluster, node)
    EngineCluster.introduce(cluster, node)
    node.isDiskSlow = false
    if (node.state.isBlocked === true) EngineCluster.block(cluster, node, false)
    node.isApplySlow = false
    node.isSnapshotSlow = false
    EngineCluster.persist(cluster, node, node.state.durability.issued)
    EngineCluster.applied(cluster, node, node.state.handed)
    EngineCluster.taken(cluster, node)
  }
}

/** The largest number of rounds of messages that may follow one event. */
const maxRounds = 1000

const settle = (cluster: EngineCluster.Cluster): void =>
  expect("the nodes come to an end with what they say", EngineCluster.settle(cluster, maxRounds))

/**
 * Runs the repaired cluster for some election timeouts. All messages are delivered between two timers. Otherwise nodes
 * with equal timeouts would stand for election at the same time again and again.
 */
const heal = (cluster: EngineCluster.Cluster, nodes: Nodes, timeouts: number): void => {
  repair(cluster, nodes)
  const { electionTimeout, heartbeatInterval } = cluster.settings
  const end = cluster.now + timeouts * electionTimeout
  while (cluster.now <= end) {
    settle(cluster)
    for (const node of nodes) {
      if (Engine.deadline(node.state) > cluster.now) continue
      EngineCluster.timer(cluster, node)
      settle(cluster)
    }
    const soonest = Math.min(...nodes.map(({ state }) => Engine.deadline(state)))
    cluster.now = Math.max(cluster.now + Math.min(1, heartbeatInterval), soonest)
  }
}

/** The repaired cluster has not recovered. Any other error is a broken invariant. */
export class Unhealed extends Error {}

const expect = (sentence: string, isTrue: boolean): void => {
  if (!isTrue) throw new Unhealed(`not so, after all has healed: ${sentence}`)
}

/** Changes of membership are finished or undone, and all operators have their answers. */
const checkChanges = (cluster: EngineCluster.Cluster, { state: { log } }: EngineCluster.Node): void => {
  const membership = Log.membership(log)
  const { open } = cluster.history.changes
  expect("one membership is in force", !Membership.isJoint(membership))
  expect("learners that are to vote do", membership.promoting.length === 0)
  expect(`every operator has an answer, and ${[...open.values()].map(({ _tag }) => _tag).join()} none`, open.size === 0)
}

const checkNode = (leader: EngineCluster.Node, { entries, id, state }: EngineCluster.Node): void => {
  expect(`${id} has the leader's log`, entries.length === leader.entries.length)
  expect(`${id} has committed and applied all of it`, state.commit === entries.length && state.applied === state.commit)
  expect(`${id} has told what became of every proposal`, state.waiters.length === 0)
  const reads = state.role._tag === "Leader" ? state.role.reads : []
  expect(`${id} has answered every read`, reads.length === 0 && state.forwarded.length === 0)
}

/** Repairs the cluster and checks that it recovers within ten election timeouts. */
export const checkEnd = (cluster: EngineCluster.Cluster, all: Nodes): void => {
  const nodes = all.filter(({ id }) => !cluster.history.wiped.has(id))
  heal(cluster, nodes, 10)
  const leaders = nodes.filter(({ state }) => state.role._tag === "Leader")
  const leader = leaders[0]
  expect(`one node leads, not ${leaders.length}`, leaders.length === 1)
  if (leader === undefined) return
  checkChanges(cluster, leader)
  const membership = Log.membership(leader.state.log)
  const members = nodes.filter(({ id }) => Membership.isMember(membership, id))
  // A proposal of a former leader is answered when an entry is committed at its index. So the log must get that long.
  const waited = Math.max(...members.flatMap(({ state }) => state.waiters.map(({ to }) => to)), 0)
  while (leader.state.log.last <= waited && leader.state.role._tag === "Leader") {
    EngineCluster.take(cluster, leader, [Requests.proposal(cluster, leader, 5)])
    heal(cluster, nodes, 1)
  }
  const wanting = new Set(cluster.history.snapshots.open.values())
  for (const node of members) {
    checkNode(leader, node)
    expect(`whoever wanted a snapshot of ${node.id} has it`, !wanting.has(node.id))
  }
}

/** The same as `checkEnd`. Then the leader must commit a command within an election timeout. */
export const checkRecovery = (cluster: EngineCluster.Cluster, all: Nodes): void => {
  checkEnd(cluster, all)
  const leader = all.find(({ state }) => state.role._tag === "Leader")
  if (leader === undefined) return
  const proposal = Requests.proposal(cluster, leader, 1)
  EngineCluster.take(cluster, leader, [proposal])
  heal(cluster, all.filter(({ id }) => !cluster.history.wiped.has(id)), 1)
  const outcome = proposal._tag === "Propose"
    ? cluster.history.outcomes.get(ClusterInvariants.contentOf(proposal.batch, 0))
    : undefined
  expect(`a write comes through, and is not ${outcome ?? "open"}`, outcome === "resolved")
}
