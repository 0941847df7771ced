/**
 * The dashboard's model of the cluster, and the values derived from it: the leader, reachability and replication lag.
 *
 * Functions take the current time as an argument. All times use the browser's clock.
 */
import { lostMillis, type NodeAddress, type NodeEvent, type Sample, windowMillis } from "./Sample.ts"

export interface Node {
  readonly id: string
  /** Undefined until some node reports this member's address. */
  readonly http: string | undefined
  readonly isConnected: boolean
  /** When the node last sent a sample. */
  readonly lastSeenAt: number
  readonly samples: ReadonlyArray<Sample>
  readonly events: ReadonlyArray<NodeEvent>
}

export type Nodes = ReadonlyMap<string, Node>

export type Status = "leader" | "follower" | "candidate" | "learner" | "outsider" | "seen" | "gone"

export const labels: Readonly<Record<Status, string>> = {
  leader: "Leader",
  follower: "Follower",
  candidate: "Candidate",
  learner: "Learner",
  outsider: "Not a member",
  seen: "Seen by leader",
  gone: "Unreachable"
}

/** A node sends a sample every second. After this long without a sample, the node is considered unreachable. */
const silenceTimeout = lostMillis + 500

const emptyNode = { http: undefined, isConnected: false, lastSeenAt: Number.NEGATIVE_INFINITY, samples: [], events: [] }

const put = (nodes: Nodes, node: Node): Nodes => new Map([...nodes, [node.id, node]])

const nodeOf = (nodes: Nodes, id: string): Node => nodes.get(id) ?? { id, ...emptyNode }

export const setAddress = (nodes: Nodes, { http, id }: NodeAddress): Nodes => put(nodes, { ...nodeOf(nodes, id), http })

export const disconnect = (nodes: Nodes, id: string): Nodes => put(nodes, { ...nodeOf(nodes, id), isConnected: false })

/**
 * Appends `received` and replaces any overlap. A node resends its history after a reconnect, but loses it on restart.
 */
const merge = <A extends { readonly at: number }>(
  known: ReadonlyArray<A>,
  received: ReadonlyArray<A>
): ReadonlyArray<A> => {
  const first = received[0]?.at ?? Number.POSITIVE_INFINITY
  return [...known.filter(({ at }) => at < first), ...received]
}

const maxEvents = 200

export const addEvents = (nodes: Nodes, id: string, events: ReadonlyArray<NodeEvent>): Nodes => {
  const node = nodeOf(nodes, id)
  return put(nodes, { ...node, events: merge(node.events, events).slice(-maxEvents) })
}

/** Adds a node's samples, and the members that they list. */
export const addSamples = (nodes: Nodes, id: string, samples: ReadonlyArray<Sample>, now: number): Nodes => {
  const node = nodeOf(nodes, id)
  const kept = merge(node.samples, samples).filter(({ at }) => at > now - windowMillis - silenceTimeout)
  const known = put(nodes, { ...node, isConnected: true, lastSeenAt: now, samples: kept })
  const members = samples.at(-1)?.members ?? []
  return members.reduce((all, member) => put(all, nodeOf(all, member.id)), known)
}

export const isReachable = ({ lastSeenAt, isConnected, samples }: Node, now: number): boolean =>
  isConnected && samples.length > 0 && now - lastSeenAt < silenceTimeout

/** A node's displayed status. The Raft role is shown only for voters. */
const statusIn = (id: string, { members, role }: Sample): Status => {
  const own = members.find((member) => member.id === id)
  if (own === undefined) return "outsider"
  if (own.role === "learner") return "learner"
  return role === "pre-candidate" ? "candidate" : role
}

/** The leader with the highest term, and its latest sample. A partitioned leader may still be in an older term. */
export const leaderOf = (nodes: Nodes, now: number): { readonly id: string; readonly sample: Sample } | undefined =>
  [...nodes.values()]
    .flatMap((node) => {
      const sample = node.samples.at(-1)
      return sample?.role === "leader" && isReachable(node, now) ? [{ id: node.id, sample }] : []
    })
    .toSorted((left, right) => right.sample.term - left.sample.term)[0]

/** A healthy node can be unreachable from the browser, if it is on another network or runs an older version. */
const isSeenByLeader = (nodes: Nodes, { id, samples }: Node, now: number): boolean =>
  samples.length === 0
  && (leaderOf(nodes, now)?.sample.others.some((other) => other.id === id && other.silence < lostMillis) ?? false)

export const statusOf = (nodes: Nodes, node: Node, now: number): Status => {
  const newest = node.samples.at(-1)
  if (newest !== undefined && isReachable(node, now)) return statusIn(node.id, newest)
  return isSeenByLeader(nodes, node, now) ? "seen" : "gone"
}

/** The nodes to show, sorted by ID. Omits nodes that are both removed and unreachable. */
export const shown = (nodes: Nodes, now: number): ReadonlyArray<Node> => {
  const members = leaderOf(nodes, now)?.sample.members
  const isMember = (id: string) => members === undefined || members.some((member) => member.id === id)
  return [...nodes.values()]
    .filter((node) => isMember(node.id) || isReachable(node, now))
    .toSorted((left, right) => left.id < right.id ? -1 : 1)
}

/** How many entries the node is behind the leader; undefined if no leader reports it. */
export const lagOf = (nodes: Nodes, id: string, now: number): number | undefined => {
  const leader = leaderOf(nodes, now)
  return leader?.id === id ? 0 : leader?.sample.others.find((other) => other.id === id)?.behind
}

/** The latest events of all nodes, newest first. */
export const eventsOf = (sources: Iterable<ReadonlyArray<NodeEvent>>): ReadonlyArray<NodeEvent> =>
  [...sources].flat().toSorted((left, right) => right.at - left.at).slice(0, maxEvents)

/** An interval in which a node had the same status and term. */
export interface Interval {
  readonly status: Status
  readonly term: number
  readonly from: number
  readonly to: number
}

/** A node's status timeline, starting at its first sample. Gaps between samples have the status `gone`. */
export const intervalsOf = (node: Node, now: number): ReadonlyArray<Interval> => {
  const intervals: Array<Interval> = []
  const add = (next: Interval) => {
    const last = intervals.at(-1)
    if (last === undefined || last.status !== next.status || last.term !== next.term) intervals.push(next)
    else intervals[intervals.length - 1] = { ...last, to: next.to }
  }
  for (const [i, sample] of node.samples.entries()) {
    const next = node.samples[i + 1]
    const until = next?.at ?? now
    const isSilent = next === undefined ? !isReachable(node, now) : until - sample.at > silenceTimeout
    const to = isSilent ? Math.min(until, sample.at + 1000) : until
    add({ status: statusIn(node.id, sample), term: sample.term, from: sample.at, to })
    if (isSilent && to < until) add({ status: "gone", term: sample.term, from: to, to: until })
  }
  const start = now - windowMillis
  return intervals.filter(({ to }) => to > start).map((each) => ({ ...each, from: Math.max(start, each.from) }))
}

/** A time series point. */
export type Point = readonly [at: number, value: number]

/** A node's replication lag over time, as reported by each leader. */
export const lagsOf = (nodes: Nodes, id: string, now: number): ReadonlyArray<Point> =>
  [...nodes.values()]
    .flatMap((node) =>
      node.samples.filter(({ role }) => role === "leader").flatMap(({ at, others }): ReadonlyArray<Point> => {
        const lag = node.id === id ? 0 : others.find((other) => other.id === id)?.behind
        return lag === undefined ? [] : [[at, lag]]
      })
    )
    .filter(([at]) => at > now - windowMillis)
    .toSorted(([left], [right]) => left - right)
