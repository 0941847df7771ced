/** Describes the health of the cluster in words: a summary, and the reasons for a missing leader. */
import * as Cluster from "./Cluster.ts"
import * as Format from "./Format.ts"
import { lostMillis, type Sample } from "./Sample.ts"

/** An election takes one or two seconds. A node without a leader for this long has failed to elect one. */
const electionMillis = 2000

/** Whether the node has had no leader for longer than an election takes. */
const isLeaderless = ({ samples }: Cluster.Node, now: number): boolean => {
  const since = samples[samples.findLastIndex(({ leader }) => leader !== null) + 1]
  return since !== undefined && now - since.at >= electionMillis
}

const votersOf = (sample: Sample | undefined): ReadonlyArray<string> =>
  sample?.members.filter(({ role }) => role === "voter").map(({ id }) => id) ?? []

/** The reachable voters, if none of them has been able to elect a leader. Otherwise the list is empty. */
const withoutQuorum = (nodes: Cluster.Nodes, now: number): ReadonlyArray<Cluster.Node> => {
  const voters = Cluster.shown(nodes, now).filter((node) =>
    Cluster.isReachable(node, now) && votersOf(node.samples.at(-1)).includes(node.id)
  )
  return voters.every((node) => isLeaderless(node, now)) ? voters : []
}

const withoutLeader = (nodes: Cluster.Nodes, now: number): string => {
  const leaderless = withoutQuorum(nodes, now)
  if (leaderless.length === 0) return "No leader."
  const { length } = votersOf(leaderless[0]?.samples.at(-1))
  const needed = Math.floor(length / 2) + 1
  // The browser may be on the minority's side of a partition.
  const doubt = length - leaderless.length >= needed ? ", unless the unreachable nodes have one" : ""
  return `No quorum${doubt}: a leader needs ${needed} of ${Format.counted(length, "vote")}.`
}

export const summary = (nodes: Cluster.Nodes, now: number): string => {
  const all = Cluster.shown(nodes, now)
  if (all.length === 0) return "Connecting to the nodes …"
  const reachable = all.filter((node) => Cluster.statusOf(nodes, node, now) !== "gone").map(({ id }) => id)
  if (reachable.length === 0) return "No node is reachable. This page shows the last known state."
  const share = `${reachable.length} of ${Format.counted(all.length, "node")} reachable`
  const leader = Cluster.leaderOf(nodes, now)
  if (leader === undefined) return `${withoutLeader(nodes, now)} ${share} from this browser.`
  const silent = leader.sample.others.filter(({ id, silence }) => silence >= lostMillis && reachable.includes(id))
  return [
    `${leader.id} is the leader in term ${Format.count(leader.sample.term)}. ${share}.`,
    ...silent.map(({ id }) => `${id} is not responding to the leader.`)
  ].join(" ")
}

/** Each reachable voter's own explanation of the missing quorum. The list is empty while there is a quorum. */
export const reasons = (nodes: Cluster.Nodes, now: number): ReadonlyArray<string> =>
  withoutQuorum(nodes, now).flatMap(({ samples }) => {
    const reasons = samples.at(-1)?.reasons
    return reasons === undefined ? [] : [`${reasons.join("; ")}.`]
  })
