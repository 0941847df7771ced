/** A cluster of simulated nodes and its network. */
import { Engine, type Input, type LogPosition, type Next, type Output, Settings, type State } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import type { Flight, Node } from "./engineNode.ts"
import * as Handshakes from "./handshakes.ts"

/** An event that a node produced: a step, a sent message or a halt. */
export type Event =
  | {
    readonly _tag: "Moved"
    readonly node: Node
    readonly before: State.State
    readonly inputs: ReadonlyArray<Input.Input>
    readonly outputs: ReadonlyArray<Output.Output>
  }
  | {
    readonly _tag: "Sent"
    readonly node: Node
    readonly flight: Flight
    readonly isLate: boolean
    readonly isLost: boolean
  }
  /** A node hit a fatal error. This is expected of a node that has lost its disk. */
  | { readonly _tag: "Halted"; readonly node: Node; readonly sentence: string; readonly isWiped: boolean }

/** The engine, as a function from a state and inputs to the next state and outputs. */
export type Reduce = (state: State.State, inputs: ReadonlyArray<Input.Input>) => Next.Next

/** The mutable state of a simulated cluster. */
export interface Cluster {
  now: number
  /** The last handle assigned to a proposal, read, membership change or leadership transfer. */
  handles: number
  /**
   * The last handle assigned to a received message. These handles start at 1,000,000, which leaves #1, #2, … for a
   * script's proposals.
   */
  arrivals: number
  settings: Settings.Settings
  /** The last disk ID assigned. Undefined if disk IDs are disabled. */
  disks: number | undefined
  /** The handshake state. Undefined if cluster IDs are disabled, in which case all nodes accept each other. */
  introductions?: Handshakes.Introductions | undefined
  readonly nodes: Map<LogPosition.NodeId, Node>
  flights: ReadonlyArray<Flight>
  /** The links that drop every message, such as `n1→n2`. */
  readonly cut: Set<string>
  /** The links that reject every message and report the failure to the sender. */
  readonly blocked: Set<string>
  readonly history: ClusterInvariants.History
  readonly observe: (event: Event) => void
  /** The engine that the nodes run. Tests substitute one with an injected bug. */
  readonly reduce: Reduce
}

/** Creates a cluster without nodes. `reduce` defaults to the real engine. */
export const make = (observe: (event: Event) => void = () => {}, reduce: Reduce = Engine.stepAll): Cluster => ({
  now: 0,
  handles: 0,
  arrivals: 1_000_000,
  // Disable `commitDelay`, so that followers learn the commit index immediately. That makes scripts easier to read.
  settings: { ...Settings.defaults, commitDelay: 0 },
  disks: undefined,
  nodes: new Map(),
  flights: [],
  cut: new Set(),
  blocked: new Set(),
  history: ClusterInvariants.make(),
  observe,
  reduce
})

/**
 * Copies a cluster to branch its execution. If `moving` is given, the caller may change only that node, because both
 * clusters share the other nodes.
 */
export const copy = (cluster: Cluster, moving?: LogPosition.NodeId, observe = cluster.observe): Cluster => {
  const nodes = new Map(cluster.nodes)
  const introductions = cluster.introductions && Handshakes.copy(cluster.introductions)
  for (const [id, node] of cluster.nodes) {
    // If handshakes are enabled, copy every node, because a handshake also changes the peer.
    if (moving !== undefined && id !== moving && introductions === undefined) continue
    nodes.set(id, { ...node, payloads: new Map(node.payloads), covered: new Map(node.covered) })
  }
  const history = ClusterInvariants.copy(cluster.history)
  const links = { cut: new Set(cluster.cut), blocked: new Set(cluster.blocked) }
  return { ...cluster, nodes, ...links, introductions, history, observe }
}

/** Returns the name of a link, such as `n1→n2`. */
export const link = (from: string, to: string): string => `${from}→${to}`

/** Returns the node with this ID. Throws if there is none. */
export const nodeOf = (cluster: Cluster, id: LogPosition.NodeId): Node => {
  const node = cluster.nodes.get(id)
  if (node === undefined) throw new Error(`unknown node ${id}`)
  return node
}

/** Performs the handshakes between a node and its reachable peers, if cluster IDs are enabled. */
export const introduce = ({ blocked, cut, introductions, nodes }: Cluster, node: Node): void => {
  if (introductions === undefined) return
  const canReach = (from: string, to: string) => !cut.has(link(from, to)) && !blocked.has(link(from, to))
  Handshakes.introduce(introductions, node, nodes.values(), canReach)
}
