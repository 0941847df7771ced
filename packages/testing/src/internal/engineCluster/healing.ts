/**
 * Liveness check: heals all faults of a simulated cluster and checks that it recovers.
 *
 * After healing, every node is up, disks are fast, messages arrive and timers fire on time. One node must then become
 * leader, all logs must converge, and every request must get a response. Nodes that lost their disk are excluded,
 * because they can rejoin only under a new ID.
 */
import { Engine, Log, Membership } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Requests from "./requests.ts"

type Nodes = ReadonlyArray<EngineCluster.Node>

/** If a node has an empty log and the wrong initial members, restarts it with the right ones. */
const correctInitialMembers = (cluster: EngineCluster.Cluster, node: EngineCluster.Node): void => {
  const { founding } = cluster.history.snapshots
  const { identity, log } = node.state
  if (founding === undefined || log.last > 0 || identity === undefined || identity.drawn === 0) return
  const known = Log.membership(log)
  if (known.members.length === 0 || Membership.isSameSet(known.voters, founding.voters)) return
  EngineCluster.crash(cluster, node, node.disk.waiting.length)
  EngineCluster.restart(cluster, node, founding)
}

/** Heals all faults. */
const repair = (cluster: EngineCluster.Cluster, nodes: Nodes): void => {
  cluster.cut.clear()
  cluster.blocked.clear()
  for (const node of nodes) {
    if (!node.isUp) EngineCluster.restart(cluster, node)
    correctInitialMembers(cluster, node)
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

/** The maximum number of message rounds that may follow one event. */
const maxRounds = 1000

const settle = (cluster: EngineCluster.Cluster): void =>
  expect("the nodes stop sending messages", EngineCluster.settle(cluster, maxRounds))

/**
 * Heals the cluster and runs it for `timeouts` election timeouts. All messages are delivered between timers; otherwise
 * nodes with equal timeouts would split the vote repeatedly.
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

/** The error thrown when a healed cluster does not recover. Any other error is an invariant violation. */
export class Unhealed extends Error {}

const expect = (description: string, isTrue: boolean): void => {
  if (!isTrue) throw new Unhealed(`liveness violated after healing: ${description}`)
}

/** Checks that membership changes are complete or rolled back, and that every operator request has a response. */
const checkChanges = (cluster: EngineCluster.Cluster, { state: { log } }: EngineCluster.Node): void => {
  const membership = Log.membership(log)
  const { open } = cluster.history.changes
  expect("joint consensus has ended", !Membership.isJoint(membership))
  expect("pending promotions are complete", membership.promoting.length === 0)
  expect(`no operator request is pending (${[...open.values()].map(({ _tag }) => _tag).join()})`, open.size === 0)
}

const checkNode = (leader: EngineCluster.Node, { entries, id, state }: EngineCluster.Node): void => {
  expect(`${id} has the leader's log`, entries.length === leader.entries.length)
  expect(
    `${id} has committed and applied its whole log`,
    state.commit === entries.length && state.applied === state.commit
  )
  expect(`${id} has reported the outcome of every proposal`, state.waiters.length === 0)
  const reads = state.role._tag === "Leader" ? state.role.reads : []
  expect(`${id} has responded to every read`, reads.length === 0 && state.forwarded.length === 0)
}

/** Heals the cluster and checks that it recovers within ten election timeouts. */
export const checkEnd = (cluster: EngineCluster.Cluster, all: Nodes): void => {
  const nodes = all.filter(({ id }) => !cluster.history.wiped.has(id))
  heal(cluster, nodes, 10)
  const leaders = nodes.filter(({ state }) => state.role._tag === "Leader")
  const leader = leaders[0]
  expect(`there is exactly one leader (found ${leaders.length})`, leaders.length === 1)
  if (leader === undefined) return
  checkChanges(cluster, leader)
  const membership = Log.membership(leader.state.log)
  const members = nodes.filter(({ id }) => Membership.isMember(membership, id))
  // A former leader's proposal stays pending until some entry is committed at its index. Extend the log past that
  // index.
  const waited = Math.max(...members.flatMap(({ state }) => state.waiters.map(({ to }) => to)), 0)
  while (leader.state.log.last <= waited && leader.state.role._tag === "Leader") {
    EngineCluster.take(cluster, leader, [Requests.proposal(cluster, leader, 5)])
    heal(cluster, nodes, 1)
  }
  const pendingSnapshots = new Set(cluster.history.snapshots.open.values())
  for (const node of members) {
    checkNode(leader, node)
    expect(`every snapshot request to ${node.id} is complete`, !pendingSnapshots.has(node.id))
  }
}

/** Runs `checkEnd`, then checks that the leader commits a command within one election timeout. */
export const checkRecovery = (cluster: EngineCluster.Cluster, all: Nodes): void => {
  checkEnd(cluster, all)
  const leader = all.find(({ state }) => state.role._tag === "Leader")
  if (leader === undefined) return
  const proposal = Requests.proposal(cluster, leader, 1)
  EngineCluster.take(cluster, leader, [proposal])
  heal(cluster, all.filter(({ id }) => !cluster.history.wiped.has(id)), 1)
  const outcome = cluster.history.outcomes.get(ClusterInvariants.contentOf(proposal.batch, 0))
  expect(`a write is committed (outcome: ${outcome ?? "pending"})`, outcome === "resolved")
}

/**
 * Stops the `lost` nodes permanently, drops their messages in flight, and runs `checkRecovery` on the survivors. Their
 * leader must have the payload of every entry that any node has committed, even if only a follower did, on a notice.
 */
export const checkSurvivors = (cluster: EngineCluster.Cluster, lost: ReadonlyArray<string>): void => {
  for (const node of lost.map((id) => EngineCluster.nodeOf(cluster, id))) {
    if (node.isUp) EngineCluster.crash(cluster, node, 0)
  }
  cluster.flights = cluster.flights.filter(({ message }) => !lost.includes(message.from))
  const survivors = [...cluster.nodes.values()].filter(({ id }) => !lost.includes(id))
  checkRecovery(cluster, survivors)
  const entries = survivors.find(({ state }) => state.role._tag === "Leader")?.entries ?? []
  const missing = cluster.history.committed.findIndex(({ content }, at) => entries[at]?.content !== content)
  expect(`the leader has every committed command (it lacks entry ${missing + 1})`, missing === -1)
}
